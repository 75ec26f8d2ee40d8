// The Worker of the isolate lab: the product, and for comparison a path that only fetches from the origin.
import product from '../../../worker/index.ts';
import type { Env } from '../../../worker/types/env.ts';

export * from '../../../worker/index.ts';

export default {
  fetch: (request, env, context) =>
    request.url.endsWith('/bare') ? fetch(env.LAB_ORIGIN) : product.fetch(request, env, context),
} satisfies ExportedHandler<Env & { readonly LAB_ORIGIN: string }>;
