// Roundel, with the configuration in roundel.json.
import { createRoundel } from 'roundel';
import config from './roundel.json';

// Cloudflare looks here for the Durable Object classes that wrangler.toml names.
export { Directory, HealthMonitor, PurgeCoordinator, ShardReplica, Telemetry } from 'roundel';

export default createRoundel({ config });
