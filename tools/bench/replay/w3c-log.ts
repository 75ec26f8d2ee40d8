// Reads the W3C extended log format, whose "#Fields:" line names the columns. CloudFront and IIS write it.
import { decodedOnce } from '../../../core/http/named-values.ts';
import { durationIn } from './log-duration.ts';
import { timeOf } from './log-time.ts';
import type { ReadLine } from './raw-request.ts';

export const W3C_FIELDS = /^#Fields:\s*/i;

/** @param header the line that names the columns */
export function w3cReader(header: string): (line: string) => ReadLine {
  const names = header.replace(W3C_FIELDS, '').trim().toLowerCase().split(/\s+/);
  // CloudFront escapes the "%" of an escape once more, and IIS does not.
  const isCloudFront = names.some((name) => name.startsWith('x-edge-') || name === 'x-host-header');
  const asSent = (text: string) => (isCloudFront ? text.replaceAll(/%25(?=[\da-f]{2})/gi, '%') : text);
  return (line) => {
    const values = line.split(line.includes('\t') ? '\t' : ' ');
    if (values.length !== names.length) return `has ${values.length} values for ${names.length} columns`;
    const named = Object.fromEntries(names.map((name, i) => [name, values[i]]));
    /** The value of the first column that has one. */
    const get = (...columns: string[]): string =>
      columns.map((column) => named[column]).find((value) => value && value !== '-') ?? '';
    const path = get('cs-uri-stem', 'cs-uri');
    if (path === '') return 'has no "cs-uri-stem"';
    const query = get('cs-uri-query');
    const protocol = get('cs-protocol').toLowerCase();
    const port = get('s-port');
    const agent = decodedOnce(asSent(get('cs(user-agent)')).replaceAll('+', ' '));
    const bytes = Number(get('sc-content-len', 'sc-bytes')) || 0;
    // IIS writes whole milliseconds, where the format has seconds.
    if (/^\d+$/.test(get('time-taken'))) named['time-taken'] += 'e-3';
    return {
      clientIp: get('c-ip'),
      host: get('x-host-header', 'cs-host', 'cs(host)'),
      scheme:
        protocol === 'https' || port === '443'
          ? 'https'
          : protocol === 'http' || port === '80'
            ? 'http'
            : null,
      at: timeOf(`${get('date')}T${get('time')}Z`),
      method: get('cs-method') || 'GET',
      url: asSent(query === '' ? path : `${path}?${query}`),
      status: Number(get('sc-status')) || 0,
      bytes,
      duration: durationIn(named, bytes),
      fields: agent === '' ? [] : [['user-agent', agent]],
    };
  };
}
