// The Traffic view's tables: failures, status classes and latency by route and backend, and the URLs that fail most or
// are slowest.
import type { ComponentChildren } from 'preact';
import type { Traffic, UrlTraffic } from '../../../core/api/diagnostics.ts';
import { plain } from '../../../core/text/plain-text.ts';
import { linkTo } from '../../browser/route.ts';
import { RouteName } from '../../parts/route-name.tsx';
import { Section } from '../../parts/section.tsx';
import { useShown } from '../../parts/show-all.tsx';
import { UrlLink } from '../../parts/url-link.tsx';
import { formatDecimal, formatInteger, percent } from '../../words/numbers.ts';
import { sharedOrigin, urlHeading } from '../../words/urls.ts';

const SHOWN = 10;
const BY_FAILURES = 'most failures first';

/** The class is `num` by default. A `wide` column is hidden on a phone. */
type Column<Row> = readonly [heading: string, cell: (row: Row) => ComponentChildren, className?: string];
type Counts = Pick<UrlTraffic, 'failed' | 'requests'>;
type RouteRow = Traffic['routes'][number];

interface TableProps<Row> {
  readonly title: string;
  readonly note: string;
  readonly plural: string;
  readonly rows: readonly Row[];
  /** The first names the row. */
  readonly columns: readonly [Column<Row>, ...Column<Row>[]];
}

function Table<Row>({
  title,
  note,
  plural,
  rows,
  columns: [[heading, nameOf], ...columns],
}: TableProps<Row>) {
  const { shown, showAll } = useShown(rows, SHOWN, plural);
  if (shown.length === 0) return null;
  return (
    <Section title={title} note={note}>
      <table>
        <thead>
          <tr>
            <th class="free">
              <span class="cut">{heading}</span>
            </th>
            {columns.map(([name, , className = 'num']) => (
              <th key={name} class={className}>
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((row, index) => (
            <tr key={index}>
              <th scope="row" class="free">
                {nameOf(row)}
              </th>
              {columns.map(([name, cell, className = 'num']) => (
                <td key={name} class={className}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {showAll}
    </Section>
  );
}

const routeOf = ({ route }: { readonly route: string }) => <RouteName route={route} />;
const requestsOf = ({ requests }: Counts) => formatInteger(requests);
const failedOf = ({ failed }: Counts) => formatInteger(failed);
const errorRatioOf = ({ failed, requests }: Counts) => (
  <span class={failed === 0 ? 'soft' : 'bad'}>{percent(failed === 0 ? 0 : failed / requests)}</span>
);
const countOf = ({ statuses }: RouteRow, name: string) => statuses?.[name] ?? 0;
const errorsOf = (row: RouteRow) => countOf(row, '4xx') + countOf(row, '5xx');

function urlColumns(
  rows: readonly UrlTraffic[],
  failures: Traffic['failures'] = [],
): TableProps<UrlTraffic>['columns'] {
  const origin = sharedOrigin(rows.map(({ url }) => url));
  const nameOf = ({ route, url, endpoint }: UrlTraffic) => {
    const method = failures.find((one) => one.route === route && one.url === url)?.method;
    return (
      <>
        <UrlLink url={url} origin={origin} method={method} endpoint={endpoint} />
        {endpoint && (
          <p class="soft small">
            <span class="cut">such as {plain(url.slice(origin?.length ?? 0))}</span>
          </p>
        )}
      </>
    );
  };
  return [
    [urlHeading(origin), nameOf],
    ['Route', routeOf, 'wide named'],
    ['Requests', requestsOf, 'num wide'],
  ];
}

export function Tables({ traffic }: { readonly traffic: Traffic }) {
  const { routes, backends = [], failingUrls, slowUrls, failures } = traffic;
  const backendOf = ({ pool, backend }: (typeof backends)[number]) => (
    <a class="cut" href={linkTo('pools', pool, backend)}>
      {plain(`${pool}/${backend}`)}
    </a>
  );
  const statusColumns = ['2xx', '3xx', '4xx', '5xx'].map(
    (name): Column<RouteRow> => [name, (row) => formatInteger(countOf(row, name))],
  );
  return (
    <>
      <Table
        title="Routes"
        note={BY_FAILURES}
        plural="routes"
        rows={routes}
        columns={[
          ['Route', routeOf],
          ['Requests', requestsOf],
          ['Failed', failedOf, 'num wide'],
          ['Error ratio', errorRatioOf],
          ['p50 ms', (row) => formatDecimal(row.p50Ms), 'num wide'],
          ['p99 ms', (row) => formatDecimal(row.p99Ms)],
        ]}
      />
      <Table
        title="Backends"
        note={BY_FAILURES}
        plural="backends"
        rows={backends}
        columns={[
          ['Backend', backendOf],
          ['Requests', requestsOf],
          ['Error ratio', errorRatioOf],
          ['Mean ms', (row) => formatInteger(row.meanMs), 'num wide'],
        ]}
      />
      <Table
        title="Failing URLs"
        note={BY_FAILURES}
        plural="top URLs"
        rows={failingUrls}
        columns={[...urlColumns(failingUrls, failures), ['Failed', failedOf], ['Error ratio', errorRatioOf]]}
      />
      <Table
        title="Responses by status"
        note="most errors first"
        plural="routes"
        rows={routes.toSorted((a, b) => errorsOf(b) - errorsOf(a))}
        columns={[['Route', routeOf], ...statusColumns]}
      />
      <Table
        title="Slowest URLs"
        note="highest mean latency first"
        plural="top URLs"
        rows={slowUrls}
        columns={[
          ...urlColumns(slowUrls),
          ['Mean ms', (row) => formatInteger(row.meanMs)],
          ['Max ms', (row) => formatInteger(row.maxMs)],
        ]}
      />
    </>
  );
}
