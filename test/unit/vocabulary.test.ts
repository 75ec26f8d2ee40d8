// The configuration's schema and the event catalogue use the field's standard terms. The OpenAPI document needs
// workerd, so test/e2e/control-plane.test.ts checks it.
import { expect, it } from 'vitest';
import { configJsonSchema } from '../../core/config/schema/schema.ts';
import { definitionOf, EVENT_TYPES, messageOf } from '../../core/events/event.ts';
import { descriptionsIn, paraphrasesIn } from '../support/vocabulary.ts';

const eventTexts = () =>
  EVENT_TYPES.flatMap((type) => [
    definitionOf(type).when,
    definitionOf(type).incident?.todo('state') ?? '',
    messageOf({ at: 0, type, subject: 'web/a', detail: {} }) ?? '',
  ]);

it('finds a paraphrase in prose, but not in a code', () => {
  expect(paraphrasesIn('After a `rebirth`.')).toEqual([]);
  expect(paraphrasesIn('After a rebirth.')).toEqual(['write "shard reset", not "rebirth": After a rebirth.']);
});

it.each([
  ['the schema of the configuration', () => descriptionsIn(configJsonSchema())],
  ['the event catalogue', eventTexts],
])('%s uses standard terms', (_, textsOf) => {
  const texts = new Set(textsOf());
  expect(texts.size).toBeGreaterThan(100);
  expect([...texts].flatMap(paraphrasesIn)).toEqual([]);
});
