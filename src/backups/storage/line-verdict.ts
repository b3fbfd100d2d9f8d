// Which lines of a cluster are in use (LINE). A reverted cluster and a started copy of a cluster look alike, and either
// of two clusters may be the one that has moved to a new line. So nothing here decides which is the real one.

import { parseLine } from '../../common/base/index.ts';
import type { Branch } from './manifest.ts';

/** What the destination shows of a line that has a backup. */
export interface ListedLine {
  readonly name: string;
  /** Its last archived entry. */
  readonly end: number;
  /** How it began; undefined = it is the first line, or a release up to 0.5.0 has written it. */
  readonly branch: Branch | 'unreadable' | undefined;
  /** The earlier lines whose furthest folder has this line's first anchor, so that they have grown by its own history. */
  readonly sameHistory: readonly string[];
}

/** What the operator has recorded with `quorate lines keep`. It retires all other lines up to the number `lastLine`. */
export interface Decision {
  /** Counts the decisions about a cluster. The last one holds. */
  readonly number: number;
  readonly kept: string;
  readonly lastLine: number;
  /** Where each line ended then; undefined = that cannot be read. */
  readonly ends?: ReadonlyMap<string, number> | undefined;
}

/** The lines of one cluster, the oldest first. */
export interface LineListing {
  readonly lines: readonly ListedLine[];
  readonly decision: Decision | undefined;
}

/**
 * 'current' = the only line in use, which a restore takes. 'contested' = one of several that may be in use.
 * 'abandoned' = it has not grown since a later line began. 'retired' = the operator has kept another line.
 */
export type LineState = 'current' | 'contested' | 'abandoned' | 'retired' | 'retired but in use';

export interface JudgedLine {
  readonly state: LineState;
  /** The backups up to this index may be the past of another cluster too, so the line's own cluster must spare them. */
  readonly sharedUpTo: number;
}

/** By the name of the line, the oldest first. */
export type LineVerdict = ReadonlyMap<string, JudgedLine>;

/**
 * Judges each line; DESIGN.md has the table of cases. `own` is the line that the caller knows to be in use, because it
 * writes to it. Without it, the verdict is that of a restore.
 */
export function judgeLines({ lines, decision }: LineListing, own?: string): LineVerdict {
  const candidates = lines.filter(({ name }) => !isRetired(name, decision));
  const inUse = candidates.filter((line, i) => isInUse(line, candidates.slice(i + 1), own));
  const stateOf = (line: ListedLine): LineState => {
    if (inUse.includes(line)) return inUse.length === 1 ? 'current' : 'contested';
    if (candidates.includes(line)) return 'abandoned';
    const hasGrown = line.end > (decision?.ends?.get(line.name) ?? 0);
    return hasGrown || line.name === own ? 'retired but in use' : 'retired';
  };
  // The operator may have kept the wrong line. A decision in cold storage shows no growth, and must not stop retention.
  const isStillWritten = (line: ListedLine): boolean =>
    stateOf(line) === 'retired but in use' && decision?.ends !== undefined;
  return new Map(
    lines.map((line, i) => {
      const state = stateOf(line);
      const sharers = lines
        .slice(i + 1)
        .filter((each) => state !== 'current' || isStillWritten(each));
      const partings = sharers.map((later) => endWhenBegun(line, later));
      return [line.name, { state, sharedUpTo: Math.max(0, ...partings) }];
    }),
  );
}

/** Returns the names of the lines that are in one of these states, the oldest first. */
export function linesIn(verdict: LineVerdict, ...states: readonly LineState[]): string[] {
  return [...verdict].filter(([, { state }]) => states.includes(state)).map(([name]) => name);
}

/** Returns for each line before the one that the operator has kept up to which index it is that line's past. */
export function pastOfKeptLine({ lines, decision }: LineListing): Record<string, number> {
  const at = lines.findIndex(({ name }) => name === decision?.kept);
  const earlier = lines.slice(0, Math.max(0, at));
  return Object.fromEntries(earlier.map((line) => [line.name, endWhenBegun(line, lines[at])]));
}

export function isRetired(line: string, decision: Decision | undefined): boolean {
  if (decision === undefined) return false;
  return line !== decision.kept && parseLine(line).number <= decision.lastLine;
}

function isInUse(line: ListedLine, later: readonly ListedLine[], own: string | undefined): boolean {
  const newest = later.at(-1);
  if (newest === undefined || newest.branch === 'unreadable') return true;
  // Without a record of how the newest line began, no restore could ever see that an earlier one is in use.
  if (line.name === own && newest.branch !== undefined) return true;
  return later.some(
    (each) => line.end > endWhenBegun(line, each) && !each.sameHistory.includes(line.name),
  );
}

/** Returns where `line` ended when `later` began. If that is unknown, all of it may be from before. */
export function endWhenBegun(
  line: Pick<ListedLine, 'name'>,
  { branch }: Pick<ListedLine, 'branch'>,
): number {
  if (typeof branch !== 'object') return Number.POSITIVE_INFINITY;
  return branch.parents.find((parent) => parent.line === line.name)?.end ?? 0;
}
