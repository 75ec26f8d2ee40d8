// Chooses the page with which a pool's backends are retested. It must be nobody's own URL, such as a sign-in link that
// works once, so it is "/" or a page that the pool has served to several clients. It should also be the page that is
// most likely to work, because a backend that serves it is not down.

import { isAssetPath } from '../../http/session-cookies.ts';
import { setBounded } from '../../support/collections/set-bounded.ts';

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

  /** `current` is the page of the request that prompts the test. Pages that have failed take turns. O(pages). */
  choose(current: Page): Page {
    const home = { ...current, path: '/' };
    if (!this.#pages.has(keyOf(home))) this.#add(home);
    const [best = home] = [...this.#pages.values()]
      .filter((page) => mayTest(page, current))
      .sort(
        (a, b) =>
          Number(a.isShallow) - Number(b.isShallow) ||
          a.failedAt - b.failedAt ||
          a.path.length - b.path.length,
      );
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
