// Times as text for people, beside the epoch milliseconds for programs.

export const asTime = (epochMs: number): string => new Date(epochMs).toISOString();
