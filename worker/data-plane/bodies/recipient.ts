// A client of a shared body, and where its request can get another copy of that body (../resume-body.ts).
import type { AlternateSource, Reader, SharedBody } from '../../../core/cache/coalescing/shared-body.ts';
import type { BodySource } from './body-source.ts';
import type { Client } from './download.ts';

export interface ResumedBody {
  readonly source: BodySource;
  done(): void;
}

export interface Recipient extends Client {
  /** Another copy of the body, from the reader's position on. Null if the response has changed or is unavailable. */
  resume(body: SharedBody, reader: Reader, move: AlternateSource): Promise<ResumedBody | null>;
  /** Another copy from its first byte on, which all readers may get. Null as above. */
  refetch(body: SharedBody): Promise<ResumedBody | null>;
}
