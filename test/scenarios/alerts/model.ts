// What the sites of the alerts' test have besides those of the harm test: event streams, and what their owner must hear.
import type { History } from '../harm/model/history.ts';
import type { Site, Span } from '../harm/model/site.ts';

/** A pool, backend or URL that fails. */
export interface Subject extends Span {
  readonly name: string;
  readonly pool: string;
  /** The source of a regular expression. It matches the type, subject and text of an alert that names the subject. */
  readonly pattern: string;
  /** A backend counts only if it had traffic. */
  readonly server?: string;
  /** Only an alert of severity `error` counts. */
  readonly mustPage?: boolean;
}

export const STREAM_PATH = '/events';

export interface WatchedSite extends Site {
  readonly subjects: readonly Subject[];
  /** Its fault is worth only a warning. */
  readonly mustNotPage?: boolean;
  /** Roundel itself answers the paths that begin with `prefix` with an error, from a route or the cache. */
  readonly ownErrors?: Span & { readonly prefix: string };
  /** These clients each hold an event stream, and reconnect. A server that stops cuts its streams. */
  readonly streams?: { readonly clients: number; readonly untilMs: number };
}

export interface StreamRequest {
  readonly atMs: number;
  /** Null if the stream was cut. */
  readonly status: number | null;
  /** Null for the proxy's own errors. */
  readonly server: string | null;
}

export interface WatchedHistory extends History {
  readonly streams: readonly StreamRequest[];
}
