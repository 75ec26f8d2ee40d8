// A self-hosted server on a full disk runs on a temporary copy of its configuration (local/workerd/state-copy.ts). What it
// acknowledged there would be lost, so its objects refuse keys, purges and changes.

export const isStateCopy = (env: object): boolean => 'ROUNDEL_STATE_COPY' in env;

export function refuseOnStateCopy(env: object): void {
  if (isStateCopy(env)) throw new Error('the disk of the state directory is full');
}
