// Chooses the page with which a pool's backends are retested. It must be nobody's own URL, such as a sign-in link that
// works once, so it is "/" or a page that the pool has served to several clients. It should also be the page that is
// most likely to work, because a backend that serves it is not down.

import { isAssetPath } from '../../http/session-cookies.ts';
import { endpointOf, nestedSectionsOf } from '../../http/url/endpoint.ts';
import { setBounded } from '../../support/collections/set-bounded.ts';
import { liesIn, placeOf, type Surroundings } from './site-parts.ts';

/** A link in an e-mail is opened by two clients: a scanner, and its recipient. */
const CLIENTS_MIN = 3;
const PAGES_MAX = 32;
const CANDIDATES_MAX = 128;
const CHARACTERS_MAX = 256;

export interface Page {
  /** The id of the route that it was requested by. */
  readonly route: string;
  readonly host: string;
  /** Without a query. */
  readonly path: string;
  /** The path before the route has rewritten it, which is the one that the attempt log knows. */
  readonly clientPath: string;
}

interface KnownPage extends Page {
  /** Epoch ms; 0 if it has been served since. */
  failedAt: number;
  /** A front server may answer for it while the application is down, as for a file, a redirect or a 404. */
  isShallow: boolean;
}

const keyOf = ({ host, path }: Page): string => host + path;

/** The test carries the headers of the current route, whose secrets are not meant for the hosts of another. */
const mayTest = ({ host, route }: Page, current: Page): boolean =>
  host === current.host || route === current.route;

const segmentsOf = (path: string): string[] => path.split('/').filter((segment) => segment !== '');

/** The folder at this depth around a page. It ends before any id, which may be somebody's own. */
function folderOf(page: Page, depth: number): Page {
  const segments = segmentsOf(page.path);
  const stripped = segmentsOf(page.clientPath).length - segments.length;
  const end = segments.findIndex(
    (segment, index) =>
      index + stripped > depth ||
      index === segments.length - 1 ||
      endpointOf(`/${segment}`) !== `/${segment}`,
  );
  return { ...page, path: ['', ...segments.slice(0, end), ''].join('/') };
}

export class TestPages {
  readonly #pages = new Map<string, KnownPage>();
  /** The clients of pages that have had too few. They are kept apart, so that unique URLs displace no known page. */
  readonly #candidates = new Map<string, readonly string[]>();

  /** Records a GET that has got a 200. O(1). */
  recordServed(page: Page, clientOf: () => string): void {
    const key = keyOf(page);
    const known = this.#pages.get(key);
    if (known !== undefined) known.failedAt = 0;
    if (known !== undefined || key.length > CHARACTERS_MAX) return;
    const [others, client] = [this.#candidates.get(key) ?? [], clientOf().slice(0, CHARACTERS_MAX)];
    if (others.includes(client)) return;
    if (others.length + 1 < CLIENTS_MIN)
      setBounded(this.#candidates, key, [...others, client], CANDIDATES_MAX);
    else this.#add(page);
  }

  /** O(1). */
  recordFailed(page: Page, nowMs: number): void {
    const known = this.#pages.get(keyOf(page));
    if (known !== undefined) known.failedAt = nowMs;
  }

  /** `status` is null if no response came. O(1). */
  recordTested(page: Page, status: number | null, nowMs: number): void {
    const known = this.#pages.get(keyOf(page));
    if (known === undefined) return;
    if (status === null || status >= 500) known.failedAt = nowMs;
    else known.isShallow = status >= 300 || isAssetPath(page.path);
  }

  /**
   * `current` is the page of the request that prompts the test. If it `hasFailed`, one that has little in common with it is
   * preferred. Pages that have failed take turns, since one may be broken for good. O(pages).
   */
  choose(current: Page, hasFailed: boolean): Page {
    const home = { ...current, path: '/', clientPath: '/' };
    if (!this.#pages.has(keyOf(home))) this.#add(home);
    const failedSections = new Set(nestedSectionsOf(current.path));
    const sharedSections = (path: string) => nestedSectionsOf(path).filter((one) => failedSections.has(one));
    const likeness = ({ host, path }: Page) =>
      hasFailed && host === current.host ? 1 + sharedSections(path).length : 0;
    const [best = home] = [...this.#pages.values()]
      .filter((page) => mayTest(page, current))
      .sort(
        (a, b) =>
          Number(a.isShallow) - Number(b.isShallow) ||
          likeness(a) - likeness(b) ||
          a.failedAt - b.failedAt ||
          a.path.length - b.path.length,
      );
    return best;
  }

  /**
   * Chooses among the pages around the failure of `current`. If none is known, its folder stands in for them, as "/"
   * does for a whole site. O(pages).
   */
  chooseWithin({ depth, folders, failing }: Surroundings, current: Page): Page {
    const isWithin = ({ clientPath }: Page): boolean => {
      const place = placeOf(endpointOf(clientPath));
      return liesIn(folders, place) && !liesIn(failing, place);
    };
    const [best = folderOf(current, depth)] = [...this.#pages.values()]
      .filter((page) => !page.isShallow && mayTest(page, current) && isWithin(page))
      .sort((a, b) => a.failedAt - b.failedAt);
    return best;
  }

  #add(page: Page): void {
    setBounded(
      this.#pages,
      keyOf(page),
      { ...page, failedAt: 0, isShallow: isAssetPath(page.path) },
      PAGES_MAX,
    );
  }
}
