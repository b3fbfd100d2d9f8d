// Packs the package, and checks the links of its pages. Called by pack-check.js.
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { run } from './run-program.js';

const PACK = ['pack', '--silent', '--json'];
const LINK = /\]\((?![a-z]+:)([^)#\s]+)(?:#[^)]*)?\)/g;

/**
 * Writes the tarball into `destination`, and returns npm's report. It packs a copy of the checkout, because other tests
 * use the build and the manual meanwhile. The copy runs all scripts of `npm pack` except for the build.
 */
export function pack(root, destination) {
  const copy = fs.mkdtempSync(join(tmpdir(), 'quorate-packed-'));
  const read = (folder, path) => fs.readFileSync(join(folder, path), 'utf8');
  try {
    const [{ files }] = JSON.parse(run('npm', [...PACK, '--dry-run', '--ignore-scripts'], root));
    const paths = files.map(({ path }) => path);
    for (const path of [...paths, 'scripts/build'])
      fs.cpSync(join(root, path), join(copy, path), { recursive: true });
    const manifest = JSON.parse(read(root, 'package.json'));
    manifest.scripts['build:package'] = '';
    fs.writeFileSync(join(copy, 'package.json'), JSON.stringify(manifest));
    const [report] = JSON.parse(run('npm', [...PACK, '--pack-destination', destination], copy));
    const changed = paths.filter(isPage).filter((page) => read(copy, page) !== read(root, page));
    if (changed.length > 0) throw new Error(`packing has changed ${changed.join(', ')}`);
    return report;
  } finally {
    fs.rmSync(copy, { recursive: true, force: true });
  }
}

/** Throws if a page of the installed package links to a file that the package lacks. `files` are from npm's report. */
export function checkLinks(installed, files) {
  const pages = files.map(({ path }) => path).filter(isPage);
  const dead = pages.flatMap((page) =>
    [...fs.readFileSync(join(installed, page), 'utf8').matchAll(LINK)]
      .filter(([, target]) => !fs.existsSync(join(installed, dirname(page), target)))
      .map(([, target]) => `${page}: no ${target}`),
  );
  if (dead.length > 0) throw new Error(`the package has dead links:\n${dead.join('\n')}`);
  console.log(`links: those of ${pages.length} pages lead to files of the package`);
}

function isPage(path) {
  return path.endsWith('.md');
}
