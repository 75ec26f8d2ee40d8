// The latency of a scripted origin: a distribution, and a function that draws from it.
export { drawLatencyMs } from './apply-script.ts';
export { type Latency, latencySchema } from './schema.ts';
