import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { anchors } from '../../scripts/docs/anchors.js';
import { runCommand } from '../support/processes/processes.ts';
import { RELEASE_0_4, RELEASES } from './earlier-releases.ts';

/* People who still run an earlier release look its messages up in today's manual. */

const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));
const COMMITS = RELEASES.map(({ commit }) => commit);
const SOURCES = ['src', 'bin', ':!*.md', ':!*.test.ts'];
const COMMENT = /^\s*(?:\/\/|\/?\*|#)/;
/** Matches a path from the root, or the annotation `see` of an alert rule, which begins inside docs. */
const NAMED_PAGE = /(?:\bdocs\/|\bsee: ')([\w/-]+\.md(?:#[\w-]+)?)/g;

/** Returns the pages that these files of a release name outside of comments, with their anchors. */
async function namedPages(commit: string, files: readonly string[]): Promise<string[]> {
  const search = ['git', '-C', CHECKOUT, 'grep', '-hIF', '.md', commit, '--', ...files];
  const { code, output } = await runCommand(search);
  expect(code, output).toBe(0);
  const pages = output
    .split('\n')
    .filter((line) => !COMMENT.test(line))
    .flatMap((line) => [...line.matchAll(NAMED_PAGE)].map(([, page]) => page));
  expect(pages).not.toEqual([]);
  return pages;
}

function isMissing(page: string): boolean {
  const [name, anchor] = page.split('#');
  const path = join(CHECKOUT, 'docs', name);
  if (!existsSync(path)) return true;
  return anchor !== undefined && !anchors(readFileSync(path, 'utf8')).includes(anchor);
}

test.each(COMMITS)('the pages that messages and help texts of %s name exist', async (commit) => {
  expect((await namedPages(commit, SOURCES)).filter(isMissing)).toEqual([]);
});

// The changelog says to replace the alert rules of releases before 0.4.0.
test.each(COMMITS.slice(COMMITS.indexOf(RELEASE_0_4)))(
  'the pages that the alert rules of %s name exist',
  async (commit) => {
    const pages = await namedPages(commit, ['docs/monitoring/alerts.yaml']);
    expect(pages.filter(isMissing)).toEqual([]);
  },
);
