// The shops of one seed: each published configuration alone, and in combinations.
import { crc32 } from 'node:zlib';
import { seededRandom } from '../../../core/random.ts';
import { Chance } from '../../../tools/simulate/engine/chance.ts';
import { generateShop } from './generate-shop.ts';
import { hasCache, routesOf } from './model/config.ts';
import type { Shop } from './model/shop.ts';
import { combine, deploy, isValid, PUBLISHED, type Published } from './published.ts';

export interface Case {
  readonly name: string;
  draw(): Shop;
}

const FRAGMENTS = PUBLISHED.filter(({ isFragment }) => isFragment);
/** These do more than enable the cache. */
const RECIPES = FRAGMENTS.filter(({ config }) =>
  routesOf(config).some(({ cache = {} }) => Object.keys(cache).length > 1),
);
const SITES = PUBLISHED.filter(({ isFragment, config }) => !isFragment && hasCache(config));
const README = PUBLISHED[0] as Published;

export function casesOf(seed: number): Case[] {
  const chance = new Chance(seededRandom(seed));
  const extend = (base: Published, additions: readonly Published[]): Published =>
    chance.pick(
      additions
        .filter(({ name }) => !base.name.includes(name))
        .map((addition) => combine(base, addition))
        .filter(isValid),
    );
  return [
    ...PUBLISHED,
    ...RECIPES.map((recipe) => combine(README, recipe)),
    ...SITES.map((site) => [RECIPES, RECIPES, FRAGMENTS].reduce(extend, site)),
  ].map(({ name, config }) => ({ name, draw: () => generateShop(deploy(config), crc32(name, seed)) }));
}
