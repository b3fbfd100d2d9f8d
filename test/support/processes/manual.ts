import { readFileSync } from 'node:fs';
import process from 'node:process';
import { must } from '../../../src/common/base/index.ts';
import { type Finished, PROGRAM, Program } from '../launch/program.js';

/** Returns the shell blocks that a page of the manual has under a heading, up to the next heading. */
export function blocksUnder(page: string, heading: string): string[] {
  const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8');
  const section = must(text.split(/^#+ /m).find((each) => each.startsWith(heading)));
  return [...section.matchAll(/^```sh\n(.*?)^```/gms)].map(([, block]) => block);
}

/** Runs a block of the manual in bash, with local values in place of its paths, times and addresses. */
export function follow(
  block: string,
  cwd: string,
  local: Readonly<Record<string, string>>,
): Promise<Finished> {
  const script = Object.entries(local).reduce(
    (text, [from, to]) => text.replaceAll(from, to),
    block,
  );
  const prelude = `quorate() { '${process.execPath}' '${PROGRAM}' "$@"; }; TLS=(); set -e`;
  return new Program(['bash', '-c', `${prelude}\n${script}`], { cwd }).finish();
}
