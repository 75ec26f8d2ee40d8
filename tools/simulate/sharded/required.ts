// What a campaign of each sharded profile must have met: a run proves nothing about what it never did.

const OF_BOTH = [
  'prepare logged',
  'commit logged',
  'finish logged',
  'settle logged',
  'purge logged',
  'expire logged',
  'write acknowledged by a repeat',
  'export complete',
  'edge ended',
  'call overtaken',
  'call answer-lost',
  'call isolates-callee',
];

export const REQUIRED: Readonly<Partial<Record<string, readonly string[]>>> = {
  growth: [
    ...OF_BOTH,
    'resize published',
    'restore published',
    'rebirth published',
    'attempt cancelled',
    'job cancelled',
    'unseal logged',
    'call echoed',
    'read at a new primary',
    'replica emptied',
    'watch reset',
    'shard-driver crashed',
    'shard-driver superseded',
    'purge-coordinator crashed',
    'directory crashed',
    'directory lost',
  ],
  transactions: [...OF_BOTH, 'forget logged'],
};
