// Checks that the checkout is ready to be released under a tag: node scripts/check/release-check.js v1.2.3
import { readFileSync } from 'node:fs';
import process from 'node:process';

const RELEASE_FILE = 'src/common/wire/extension/release.ts';
const read = (name) => readFileSync(new URL(`../../${name}`, import.meta.url), 'utf8');
const [tag] = process.argv.slice(2);
const { version } = JSON.parse(read('package.json'));
const heading = /^## (.*)$/m.exec(read('CHANGELOG.md'))?.[1] ?? '';

const errors = [];
if (tag !== `v${version}`) errors.push(`the tag must be v${version}, as in package.json`);
const release = /^export const RELEASE = (\d+);$/m.exec(read(RELEASE_FILE))?.[1];
if (!version.startsWith(`0.${release}.`)) {
  errors.push(
    `RELEASE in ${RELEASE_FILE} is ${release}, which is not the minor number of ${version}`,
  );
}
if (JSON.parse(read('package-lock.json')).version !== version) {
  errors.push(`package-lock.json does not have version ${version}: run npm install`);
}
if (heading.replace(/\(\d{4}-\d\d-\d\d\)$/, '(DATE)') !== `${version} (DATE)`) {
  errors.push(`CHANGELOG.md begins with "${heading}": make that "${version} (YYYY-MM-DD)"`);
}

for (const error of errors) console.error(error);
console.log(`release: ${errors.length === 0 ? 'ok' : `${errors.length} errors`}`);
process.exit(errors.length === 0 ? 0 : 1);
