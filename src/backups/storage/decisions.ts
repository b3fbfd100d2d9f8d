// A decision is a folder such as `kept-1-9f3c0a1b2dline1-of-2`: the first decision keeps line 1 of 2. All that a restore
// needs is in the name, which cold storage cannot hide. A new decision is a new folder, since object lock forbids changes.

import {
  count,
  listOf,
  objectOf,
  parseLine,
  QuorateError,
  readJson,
  text,
} from '../../common/base/index.ts';
import type { Decision, LineListing } from './line-verdict.ts';
import { selectorOf } from './lines.ts';
import type { BackupFolder, BackupStorage } from './storage.ts';

const NAME = /^kept-(\d{1,9})-([0-9a-z]+line\d{1,9})-of-(\d{1,9})$/;
const FILE = 'quorate-lines.json';
const FORMAT = 1;
const FIELDS = objectOf({ format: count, ends: listOf(objectOf({ line: text(), end: count })) });

type Named = Pick<BackupFolder, 'name'>;

export function isDecision({ name }: Named): boolean {
  return NAME.test(name);
}

/** Returns the decisions about the cluster that has this line, the oldest first, without their `ends`. */
export function decisionsAbout(folders: readonly Named[], line: string): Decision[] {
  const decisions = folders.flatMap(({ name }) => {
    const [, number, selector, lastLine] = NAME.exec(name) ?? [];
    if (selector === undefined) return [];
    const { origin, number: keptLine } = parseLine(selector);
    if (origin !== parseLine(line).origin) return [];
    const kept = keptLine === 1 ? origin : selector;
    return [{ number: Number(number), kept, lastLine: Number(lastLine) }];
  });
  // Two operators may decide at the same moment, and all readers must agree on one of them.
  return decisions.sort(
    (one, other) => one.number - other.number || (folderOf(one) < folderOf(other) ? -1 : 1),
  );
}

/** Returns the decision that holds. Never rejects: without its `ends`, the retired lines are merely not deleted. */
export async function readDecision(
  storage: BackupStorage,
  folders: readonly Named[],
  line: string,
  signal: AbortSignal | undefined,
): Promise<Decision | undefined> {
  const decision = decisionsAbout(folders, line).at(-1);
  if (decision === undefined) return undefined;
  const content = await storage
    .text(folderOf(decision), FILE, signal)
    .then((json) => readJson(json, FIELDS, (why) => new QuorateError('BACKUP_DAMAGED', why)))
    .catch(() => undefined);
  if (content?.format !== FORMAT) return decision;
  return { ...decision, ends: new Map(content.ends.map((each) => [each.line, each.end])) };
}

/** Records that the line `kept` is the one to keep among those of the listing. Throws the write errors of the storage. */
export async function recordDecision(
  storage: BackupStorage,
  { lines, decision: previous }: LineListing,
  kept: string,
): Promise<void> {
  const numbers = lines.map(({ name }) => parseLine(name).number);
  const lastLine = Math.max(previous?.lastLine ?? 0, ...numbers);
  const folder = folderOf({ number: (previous?.number ?? 0) + 1, kept, lastLine });
  const ends = lines.map(({ name, end }) => ({ line: name, end }));
  await storage.addFolder(folder, FILE, `${JSON.stringify({ format: FORMAT, ends })}\n`);
}

/** Removes the oldest first, so that an interruption cannot bring an earlier decision back. */
export async function removeDecisions(
  storage: Pick<BackupStorage, 'remove'>,
  folders: readonly Named[],
  line: string,
  signal: AbortSignal,
): Promise<void> {
  for (const each of decisionsAbout(folders, line))
    await storage.remove(folderOf(each), [FILE], signal);
}

function folderOf({ number, kept, lastLine }: Decision): string {
  return `kept-${number}-${selectorOf(kept)}-of-${lastLine}`;
}
