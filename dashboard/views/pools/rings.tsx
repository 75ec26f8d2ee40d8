// The hash ring of a pool, once for each backend: the segments that it owns, gains (longer marks) and loses (shorter
// ones).
import { useMemo } from 'preact/hooks';
import type { PoolDocument } from '../../../core/config/schema/schema.ts';
import { linkTo } from '../../browser/route.ts';
import { percent } from '../../words/numbers.ts';
import { ownersOf, RING_MARKS } from './key-shares.ts';

const CENTRE = 100;
const EDGE = 96;
const INNER = { lost: 89, own: 81, gained: 71 } as const;

type Kind = keyof typeof INNER;

export interface RingsProps {
  readonly name: string;
  readonly pool: PoolDocument;
  readonly ids: readonly string[];
  readonly chosen: string;
  /** Shares by backend id: with every backend healthy, at present, and after the previewed change. */
  readonly planned: ReadonlyMap<string, number>;
  readonly now: ReadonlyMap<string, number>;
  readonly after: ReadonlyMap<string, number>;
  readonly isPreview: boolean;
}

export function Rings({ name, pool, ids, chosen, planned, now, after, isPreview }: RingsProps) {
  const before = isPreview ? now : planned;
  const beforeOwners = useMemo(() => ownersOf(pool, before), [pool, [...before.keys()].join('/')]);
  const afterOwners = useMemo(() => ownersOf(pool, after), [pool, [...after.keys()].join('/')]);
  return (
    <div class="rings">
      {ids.map((id) => {
        const isDown = planned.has(id) && !now.has(id);
        const share = after.get(id) ?? 0;
        const had = before.get(id) ?? 0;
        return (
          <a class="ring" key={id} href={linkTo('pools', name, id)} aria-current={id === chosen || undefined}>
            <svg viewBox="0 0 200 200" aria-hidden="true">
              <circle class="edge" cx={CENTRE} cy={CENTRE} r="98.5" />
              <path class="own" d={marks(id, 'own', beforeOwners, afterOwners)} />
              <path class="gained" d={marks(id, 'gained', beforeOwners, afterOwners)} />
              <path class={isDown ? 'down' : 'gained'} d={marks(id, 'lost', beforeOwners, afterOwners)} />
              <text class={isDown ? 'down' : ''} x={CENTRE} y="109" text-anchor="middle">
                {percent(share)}
              </text>
            </svg>
            <b class="cut" title={id}>
              {id}
            </b>
            <span class="soft">{captionOf(had, share, isDown, planned.get(id) ?? 0)}</span>
            {share - had > 0.0005 && had > 0 && <span class="more">+ {percent(share - had)}</span>}
          </a>
        );
      })}
    </div>
  );
}

function captionOf(had: number, share: number, isDown: boolean, planned: number): string {
  if (isDown) return `${percent(planned)} when healthy`;
  if (Math.abs(share - had) < 0.0005) return 'of the keys';
  return had === 0 ? 'none before' : `${percent(had)} before`;
}

function marks(
  id: string,
  kind: Kind,
  before: readonly (string | null)[],
  after: readonly (string | null)[],
): string {
  let path = '';
  for (let mark = 0; mark < RING_MARKS; mark++) {
    if (kindOf(before[mark] === id, after[mark] === id) !== kind) continue;
    const angle = (2 * Math.PI * (mark + 0.5)) / RING_MARKS;
    const at = (radius: number) =>
      `${(CENTRE + radius * Math.sin(angle)).toFixed(1)} ${(CENTRE - radius * Math.cos(angle)).toFixed(1)}`;
    path += `M${at(INNER[kind])}L${at(EDGE)}`;
  }
  return path;
}

function kindOf(had: boolean, has: boolean): Kind | null {
  if (has) return had ? 'own' : 'gained';
  return had ? 'lost' : null;
}
