// Module hooks with which Node imports TypeScript files. load-typescript.js registers them.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { transformSync } from 'rolldown/utils';

/** Node 20 has no `using`. Its replacement imports a helper that only the bundler has. */
const HELPERS = '@oxc-project/runtime/';
const TARGET = 'node20';

function compile(file) {
  const { code, map, errors, helpersUsed } = transformSync(file, readFileSync(file, 'utf8'), {
    target: TARGET,
    tsconfig: false,
    typescript: { onlyRemoveTypeImports: true },
    sourcemap: true,
  });
  if (errors.length > 0) throw new SyntaxError(`${file}: ${errors[0].message}`);
  return Object.keys(helpersUsed).length > 0 ? compileWithHelpers(file) : { code, map };
}

async function compileWithHelpers(file) {
  const bundled = await rolldown({
    input: file,
    external: (id) => !id.includes(HELPERS),
    makeAbsoluteExternalsRelative: false,
    treeshake: false,
    transform: { target: TARGET },
  });
  const { output } = await bundled.generate({ sourcemap: 'hidden' });
  await bundled.close();
  return output[0];
}

export async function load(url, context, nextLoad) {
  if (!/^file:[^?]*\.ts(\?|$)/.test(url)) return nextLoad(url, context);
  const { code, map } = await compile(fileURLToPath(url));
  const lines = JSON.stringify({ version: 3, sources: [url], names: [], mappings: map.mappings });
  const comment = `//# sourceMappingURL=data:application/json;base64,${btoa(lines)}`;
  return { format: 'module', source: `${code}\n${comment}`, shortCircuit: true };
}
