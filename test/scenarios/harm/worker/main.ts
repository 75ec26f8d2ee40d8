// The Worker that plays one site in the simulated world. It is never deployed.
import type { Site } from '../model/site.ts';
import { handlerOf } from './handler.ts';
import { SitePlay } from './site-play.ts';

export * from '../../../../tools/cost/meter/world-worker.ts';

export default handlerOf((site: Site, env) => new SitePlay(site, env).run());
