// Which backends the configuration lets take new requests, whatever their health.

export const isInRotation = ({
  state,
  weight,
}: {
  readonly state: string;
  readonly weight: number;
}): boolean => state === 'active' && weight > 0;
