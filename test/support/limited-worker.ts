// The product's Worker for tests, its Durable Objects held to Cloudflare's limits on SQL.
import * as product from '../../worker/index.ts';
import { limited } from './sql-limits.ts';

export class Directory extends limited(product.Directory) {}
export class HealthMonitor extends limited(product.HealthMonitor) {}
export class PurgeCoordinator extends limited(product.PurgeCoordinator) {}
export class ShardReplica extends limited(product.ShardReplica) {}
export class Telemetry extends limited(product.Telemetry) {}

export { default, KeyValue } from '../../worker/index.ts';
