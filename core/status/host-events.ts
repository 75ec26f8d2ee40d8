// Events that only the process supervisor can observe. It reports them with `POST events`.
export const HOST_EVENT_TYPES = [
  'process-crashed',
  'process-hung',
  'disk-full',
  'disk-recovered',
  'reload-failed',
] as const;

/** In one call. */
export const HOST_EVENTS_MAX = 100;

export interface HostEvent {
  /** Epoch ms. Together with type and subject it identifies the event. */
  readonly at: number;
  readonly type: (typeof HOST_EVENT_TYPES)[number];
  readonly subject: string;
  readonly detail: Record<string, unknown>;
}
