// The Traffic view's tables: failures and latency by route, and the URLs that fail most or are slowest.
import type { Traffic, UrlTraffic } from '../../../core/api/diagnostics.ts';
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

const UrlCells = ({ row: { url, route, requests }, origin, method }: UrlCellsProps) => (
  <>
    <th scope="row" class="free">
      <UrlLink url={url} origin={origin} method={method} />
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
