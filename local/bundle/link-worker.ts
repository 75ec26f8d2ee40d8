// Links the Worker into one module in which the lazy code, which only `import()` reaches, costs a new isolate little.
//
// Left alone, esbuild wraps in an initializer every module that lazy code imports, which is most of the request path, so
// V8 parses it twice. It also declares all lazy functions at the top level. Here the eager code stays unwrapped, and the
// lazy code is bundled separately into one function, which V8 only pre-parses until the first `import()`.
//
// Separate modules would not help: workerd compiles all modules at the start, and projects bundle the package again.
import { dirname, join, resolve } from 'node:path';
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild';

export interface LinkOptions {
  /** The other paths are relative to this folder. */
  readonly project: string;
  /** It must have a default export. */
  readonly entry: string;
  /** Where the caller will write the result. The paths in the source map depend on it. */
  readonly outfile: string;
  /** Files by import specifier, as in wrangler.toml. */
  readonly alias: Readonly<Record<string, string>>;
}

/** All paths are absolute. */
interface ModuleGraph {
  /** The modules that the entry point reaches through static imports. */
  readonly eager: ReadonlySet<string>;
  /** The lazy modules that eager ones import. */
  readonly lazyEntries: readonly string[];
  /** The arguments of `import()`. A plugin that sees only these is much faster than one that sees every import. */
  readonly dynamicSpecifiers: readonly string[];
  resolved(importer: string, specifier: string): string | undefined;
}

/** Eager code reaches the lazy code only through this object. An import would make esbuild wrap the eager code again. */
const REGISTRY = 'export const registry = {};';
/** As esbuild prints it: only top-level statements begin in the first column. */
const IMPORT_STATEMENT = /^import (?:[^;"]* from )?"[^"\n]*";$/gm;

const quoted = (text: string): string => JSON.stringify(text);
const anyOf = (texts: readonly string[]): RegExp =>
  new RegExp(`^(${texts.map((text) => text.replaceAll(/\W/g, '\\$&')).join('|')})$`);

/** Returns the module, unminified and with an inline source map. */
export async function linkWorker(options: LinkOptions): Promise<string> {
  const { project, entry } = options;
  const { metafile } = await bundle(options, { entryPoints: [entry], sourcemap: false });
  const graph = graphOf(metafile, project);
  const lazyCode = await bundleLazyCode(options, graph);
  const main = quoted(resolve(project, entry));
  // The lazy code comes last, so that its imports do not change the order in which the eager modules run.
  const contents = `export * from ${main}; export { default } from ${main}; import "linked:lazy";`;
  const { code } = await bundle(options, {
    stdin: { contents, resolveDir: project },
    plugins: [generatedModules(options, graph, lazyCode)],
  });
  return code;
}

function graphOf({ inputs, outputs }: Metafile, project: string): ModuleGraph {
  const imports = new Map(
    Object.entries(inputs).map(([file, input]) => [
      resolve(project, file),
      input.imports
        .filter((one) => !one.external)
        .map((one) => ({ ...one, path: resolve(project, one.path) })),
    ]),
  );
  const eager = new Set(Object.values(outputs).map(({ entryPoint = '' }) => resolve(project, entryPoint)));
  const dynamic = new Set<string>();
  for (const file of eager) {
    for (const { kind, path } of imports.get(file) ?? [])
      (kind === 'dynamic-import' ? dynamic : eager).add(path);
  }
  return {
    eager,
    lazyEntries: [...dynamic].filter((path) => !eager.has(path)),
    dynamicSpecifiers: [...imports.values()]
      .flat()
      .flatMap(({ kind, original }) => (kind === 'dynamic-import' && original) || []),
    resolved: (importer, specifier) => imports.get(importer)?.find((one) => one.original === specifier)?.path,
  };
}

/** Returns a module that sets `registry.open`. That function returns an importer for each of the lazy entries. */
async function bundleLazyCode(options: LinkOptions, graph: ModuleGraph): Promise<string> {
  const withoutEagerCode: Plugin = {
    name: 'without-eager-code',
    setup(builder) {
      builder.onResolve({ filter: /./ }, ({ importer, path: specifier, kind }) => {
        const path = graph.resolved(importer, specifier);
        if (path === undefined || !graph.eager.has(path)) return undefined;
        if (kind === 'require-call')
          throw new Error(`Lazy code cannot require ${path}, which loads at the start`);
        return { path, external: true };
      });
    },
  };
  const importers = graph.lazyEntries.map((path) => `() => import(${quoted(path)})`);
  const { code, metafile } = await bundle(options, {
    stdin: { contents: `__importers = [${importers}];`, resolveDir: options.project },
    banner: {
      js: 'import { registry as __registry } from "linked:registry"; __registry.open = function () { let __importers;',
    },
    footer: { js: 'return __importers; };' },
    plugins: [withoutEagerCode],
  });
  const statements = code.match(IMPORT_STATEMENT) ?? [];
  const imports = Object.values(metafile.outputs).flatMap((output) => output.imports);
  if (statements.length !== imports.filter(({ kind }) => kind === 'import-statement').length)
    throw new Error(
      'Cannot find the imports of the lazy code: does a line of a template literal look like one?',
    );
  // A function cannot contain imports. They move to the end and leave blank lines, so that the source map stays valid.
  const body = code.replaceAll(IMPORT_STATEMENT, (statement) => statement.replaceAll(/.+/g, ''));
  return [body, ...new Set(statements)].join('\n');
}

/** Provides the registry and the lazy code, and replaces each lazy entry by a stand-in. */
function generatedModules({ project, outfile }: LinkOptions, graph: ModuleGraph, lazyCode: string): Plugin {
  // `import()` resolves a module that exports `then` as it would a promise.
  const standIn = (index: number) => `import { registry } from "linked:registry";
    export function then(resolve, reject) { (registry.importers ??= registry.open())[${index}]().then(resolve, reject); }`;
  // These are never written. They need paths because esbuild resolves the sources of a map against its file.
  const pathOf = (name: string | number) => join(dirname(resolve(project, outfile)), `${name}.linked.js`);
  const modules = new Map([
    [pathOf('registry'), REGISTRY],
    [pathOf('lazy'), lazyCode],
    ...graph.lazyEntries.map((_, index) => [pathOf(index), standIn(index)] as const),
  ]);
  return {
    name: 'generated-modules',
    setup(builder) {
      builder.onResolve(
        { filter: anyOf(['linked:registry', 'linked:lazy', ...graph.dynamicSpecifiers]) },
        ({ importer, path }) => {
          if (path.startsWith('linked:')) return { path: pathOf(path.slice('linked:'.length)) };
          const index = graph.lazyEntries.indexOf(graph.resolved(importer, path) ?? '');
          return index < 0 ? undefined : { path: pathOf(index) };
        },
      );
      builder.onLoad({ filter: /\.linked\.js$/ }, ({ path }) => ({
        contents: modules.get(path) ?? '',
        resolveDir: project,
      }));
    },
  };
}

/** Resolves modules as wrangler does, and leaves all other processing to it. */
async function bundle({ project, outfile, alias }: LinkOptions, { plugins = [], ...options }: BuildOptions) {
  // esbuild's own `alias` takes only the names of packages.
  const aliases: Plugin = {
    name: 'aliases',
    setup(builder) {
      for (const [specifier, target] of Object.entries(alias)) {
        const filter = anyOf([specifier]);
        builder.onResolve({ filter }, ({ kind }) => builder.resolve(target, { kind, resolveDir: project }));
      }
    },
  };
  const { metafile, outputFiles } = await build({
    absWorkingDir: project,
    outfile,
    bundle: true,
    format: 'esm',
    conditions: ['workerd', 'worker', 'browser'],
    external: ['cloudflare:*', 'node:*'],
    // Otherwise esbuild would substitute "development".
    define: { 'process.env.NODE_ENV': 'process.env.NODE_ENV' },
    sourcemap: 'inline',
    logLevel: 'silent',
    ...options,
    plugins: [...plugins, aliases],
    metafile: true,
    write: false,
  });
  return { metafile, code: outputFiles[0]?.text ?? '' };
}
