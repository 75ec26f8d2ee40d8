// Recognizes URLs that lead to this machine, or into a private network.
import { isInNetworks } from '../../core/http/ip.ts';

/** A connection to the unspecified address reaches this machine too. */
const THIS_MACHINE = ['127.0.0.0/8', '0.0.0.0', '::1', '::'];
/** RFC 1918, RFC 3927, RFC 4193 and RFC 4291. */
const PRIVATE = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '169.254.0.0/16', 'fc00::/7', 'fe80::/10'];

const hostOf = (url: string): string =>
  (URL.canParse(url) ? new URL(url).hostname : '').replaceAll(/[[\]]/g, '');

export const isLoopbackUrl = (url: string): boolean =>
  /(^|\.)localhost\.?$/.test(hostOf(url)) || isInNetworks(hostOf(url), THIS_MACHINE);

export const isPrivateUrl = (url: string): boolean =>
  isLoopbackUrl(url) || isInNetworks(hostOf(url), PRIVATE);
