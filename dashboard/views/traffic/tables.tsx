// The Traffic view's tables: failures and latency by route and backend, and the URLs that fail most or are slowest.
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

interface TableProps {
  readonly traffic: Traffic;
}

export function Routes({ traffic: { routes } }: TableProps) {
  const { shown, showAll } = useShown(routes, SHOWN, 'routes');
  return (
    <Section title="Routes" note="most failures first">
      <table>
        <thead>
          <tr>
            <th>Route</th>
            <th class="num">Requests</th>
            <th class="num wide">Failed</th>
            <th class="num">Error ratio</th>
            <th class="num wide">p50 ms</th>
            <th class="num">p99 ms</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((one) => (
            <tr key={one.route}>
              <th scope="row" class="free">
                <RouteName route={one.route} />
              </th>
              <td class="num">{formatInteger(one.requests)}</td>
              <td class="num wide">{formatInteger(one.failed)}</td>
              <ErrorRatio {...one} />
              <td class="num wide">{formatDecimal(one.p50Ms)}</td>
              <td class="num">{formatDecimal(one.p99Ms)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {showAll}
    </Section>
  );
}

const STATUS_CLASSES = ['2xx', '3xx', '4xx', '5xx'];

export function Statuses({ traffic: { routes } }: TableProps) {
  const errorsOf = ({ statuses = {} }: Traffic['routes'][number]) =>
    (statuses['4xx'] ?? 0) + (statuses['5xx'] ?? 0);
  const { shown, showAll } = useShown(
    routes.toSorted((a, b) => errorsOf(b) - errorsOf(a)),
    SHOWN,
    'routes',
  );
  return (
    <Section title="Responses by status" note="most 4xx and 5xx first">
      <table>
        <thead>
          <tr>
            <th>Route</th>
            {STATUS_CLASSES.map((name) => (
              <th key={name} class="num">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map(({ route, statuses = {} }) => (
            <tr key={route}>
              <th scope="row" class="free">
                <RouteName route={route} />
              </th>
              {STATUS_CLASSES.map((name) => (
                <td key={name} class={`num ${statuses[name] ? '' : 'soft'}`}>
                  {formatInteger(statuses[name] ?? 0)}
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

export function Backends({ traffic: { backends = [] } }: TableProps) {
  const { shown, showAll } = useShown(backends, SHOWN, 'backends');
  if (shown.length === 0) return null;
  return (
    <Section title="Backends" note="most failures first">
      <table>
        <thead>
          <tr>
            <th>Backend</th>
            <th class="num">Requests</th>
            <th class="num">Error ratio</th>
            <th class="num wide">Mean ms</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((one) => (
            <tr key={`${one.pool}/${one.backend}`}>
              <th scope="row" class="free">
                <a class="cut" href={linkTo('pools', one.pool, one.backend)}>
                  {plain(`${one.pool}/${one.backend}`)}
                </a>
              </th>
              <td class="num">{formatInteger(one.requests)}</td>
              <ErrorRatio {...one} />
              <td class="num wide">{formatInteger(one.meanMs)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {showAll}
    </Section>
  );
}

export function FailingUrls({ traffic: { failingUrls, failures } }: TableProps) {
  const { shown, showAll } = useShown(failingUrls, SHOWN, 'top URLs');
  const origin = sharedOrigin(failingUrls.map(({ url }) => url));
  const methodOf = ({ route, url }: UrlTraffic) =>
    failures.find((one) => one.route === route && one.url === url)?.method;
  if (shown.length === 0) return null;
  return (
    <Section title="Failing URLs" note="most failures first">
      <table>
        <thead>
          <tr>
            <UrlHeadings origin={origin} />
            <th class="num">Failed</th>
            <th class="num">Error ratio</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((one) => (
            <tr key={`${one.route} ${one.url}`}>
              <UrlCells row={one} origin={origin} method={methodOf(one)} />
              <td class="num">{formatInteger(one.failed)}</td>
              <ErrorRatio {...one} />
            </tr>
          ))}
        </tbody>
      </table>
      {showAll}
    </Section>
  );
}

export function SlowUrls({ traffic: { slowUrls } }: TableProps) {
  const { shown, showAll } = useShown(slowUrls, SHOWN, 'top URLs');
  const origin = sharedOrigin(slowUrls.map(({ url }) => url));
  if (shown.length === 0) return null;
  return (
    <Section title="Slowest URLs" note="highest mean latency first">
      <table>
        <thead>
          <tr>
            <UrlHeadings origin={origin} />
            <th class="num">Mean ms</th>
            <th class="num">Max ms</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((one) => (
            <tr key={`${one.route} ${one.url}`}>
              <UrlCells row={one} origin={origin} />
              <td class="num">{formatInteger(one.meanMs)}</td>
              <td class="num">{formatInteger(one.maxMs)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {showAll}
    </Section>
  );
}

const UrlHeadings = ({ origin }: { readonly origin: string | null }) => (
  <>
    <th class="free">
      <span class="cut">{urlHeading(origin)}</span>
    </th>
    <th class="wide">Route</th>
    <th class="num wide">Requests</th>
  </>
);

interface UrlCellsProps {
  readonly row: UrlTraffic;
  readonly origin: string | null;
  readonly method?: string | undefined;
}

const UrlCells = ({ row: { url, endpoint, route, requests }, origin, method }: UrlCellsProps) => (
  <>
    <th scope="row" class="free">
      <UrlLink url={url} origin={origin} method={method} endpoint={endpoint} />
      {endpoint && (
        <p class="soft small">
          <span class="cut">such as {plain(url.slice(origin?.length ?? 0))}</span>
        </p>
      )}
    </th>
    <td class="wide named">
      <RouteName route={route} />
    </td>
    <td class="num wide">{formatInteger(requests)}</td>
  </>
);

const ErrorRatio = ({ failed, requests }: Pick<UrlTraffic, 'failed' | 'requests'>) => (
  <td class={`num ${failed === 0 ? 'soft' : 'bad'}`}>{percent(failed === 0 ? 0 : failed / requests)}</td>
);
