// Formats epoch milliseconds as ISO 8601, for the human-readable times that API responses have beside the numeric ones.

export const asTime = (epochMs: number): string => new Date(epochMs).toISOString();
