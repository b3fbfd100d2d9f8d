import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));

/** Returns the first block of shell commands on a page that contains this text. */
export function commandsOf(page: string, text: string): string {
  const blocks = readFileSync(`${CHECKOUT}/${page}`, 'utf8').matchAll(/^```sh\n(.*?)^```$/gms);
  const found = [...blocks].map(([, block]) => block).find((block) => block.includes(text));
  if (found === undefined) throw new Error(`${page} has no commands with "${text}"`);
  return found;
}
