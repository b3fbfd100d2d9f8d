// Builds the package when it is installed from a git URL, which has no dist/: npm, pnpm and yarn run this before they
// pack it. In a checkout it does nothing, so `npm ci` stays quick. Without the development dependencies nothing can be
// built.
import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const isBuilt = existsSync(`${root}dist/app/quorate.js`);
const canBuild = existsSync(`${root}node_modules/typescript`);
if (!isBuilt && canBuild && process.env.npm_command !== 'ci') {
  execSync('npm run build:package', { cwd: root, stdio: 'inherit' });
}
