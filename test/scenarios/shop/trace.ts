// Describes a violation by all visits to its URL.
import type { History, Shop } from './model/shop.ts';
import type { Violation } from './oracle.ts';

export function traceOf(
  { visits, pages }: Shop,
  { answers, fetches }: History,
  { rule, visit }: Violation,
): string {
  const page = visits[visit]?.page ?? -1;
  const lines = visits.flatMap((other, index) =>
    other.page === page
      ? [
          `${index === visit ? '>' : ' '} ${other.atMs} ms, client ${other.client}: ${JSON.stringify(answers[index])}`,
          ...fetches.flatMap((fetch, i) =>
            fetch.visit === index
              ? [`      fetch ${i} with ${JSON.stringify(fetch.cookies)}: ${fetch.status}`]
              : [],
          ),
        ]
      : [],
  );
  return [`${rule}: ${JSON.stringify(pages[page])}`, ...lines, ''].join('\n');
}
