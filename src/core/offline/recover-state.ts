import { DecodeError, QuorateError } from '../../common/base/index.ts';
import { decodeConfiguration } from '../../common/cluster/index.ts';
import { isKnownCommand } from '../../common/wire/index.ts';
import type { IntactLog } from '../log/index.ts';
import { headerPages } from '../pages/index.ts';
import type { BaseState } from './base-states.ts';
import { LogApplier } from './log-applier.ts';
import type { LogSurvey } from './log-survey.ts';
import { type Overlay, Overlays, ScratchSpace } from './overlay.ts';

export interface StoredDatabase {
  readonly name: string;
  readonly pages: number;
  readonly overlay: Overlay;
}

/** The databases that result from a base state and the log after it. */
export interface RecoveredState {
  readonly base: BaseState;
  /** First those of the base state in its order, then the others in the order of their creation. */
  readonly databases: readonly StoredDatabase[];
  /** The last entry that the databases reflect. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Why the next entry could not be applied, although its checksums are right. */
  readonly failure: QuorateError | undefined;
}

export interface RecoveryOptions {
  /** Holds the pages that the log changes, for as long as the result is used. Default: memory. */
  readonly scratch?: ScratchSpace | undefined;
  /** The only database to read. Default: all. */
  readonly database?: string;
  /** Keeps only the pages that are needed to verify deltas. The result must not be passed to `databaseImages`. */
  readonly sizesOnly?: boolean;
}

/** Applies the entries up to `end`, which must all be intact, to a state. Throws LOG_DAMAGED if that is damaged. */
export async function recoverState(
  base: BaseState,
  end: number,
  { log, survey }: { readonly log: IntactLog; readonly survey: LogSurvey },
  { scratch = new ScratchSpace(), database: only, sizesOnly }: RecoveryOptions,
): Promise<RecoveredState> {
  const isWanted = (name: string): boolean => only === undefined || name === only;
  const overlays = new Overlays(scratch);
  const isKept = sizesOnly === true ? survey.isInDelta : undefined;
  const applier = new LogApplier(overlays, (name) => !isWanted(name), isKept);
  const sizes = new Map<string, number>();
  for await (const { database, number, image } of base.pages(isWanted)) {
    const overlay = await overlays.open(fileOf(database));
    if (number === 1) sizes.set(database, headerPages(image));
    const isInOrder = number === overlay.basePages + 1;
    if (isInOrder) overlay.basePages++;
    // A snapshot can only be read from its start, so copy the pages now that the applier will ask for.
    if (!isInOrder || survey.isInDelta(database, number)) overlay.put(number, image);
  }
  for (const [name, pages] of sizes) {
    (await overlays.open(fileOf(name))).resize(pages);
    // A size of 0 means that the database was deleted when the snapshot was taken, but not removed yet.
    if (pages > 0) await applier.add(name, fileOf(name), pages);
  }
  const reached = await applyLog(applier, log, base, end);
  await applier.flush();
  const databases: StoredDatabase[] = [];
  for (const [name, file] of applier.files) {
    const overlay = await overlays.open(file);
    databases.push({ name, pages: overlay.pages, overlay });
  }
  return { base, databases, ...reached };
}

function fileOf(database: string): string {
  return `${database}.sqlite`;
}

async function applyLog(
  applier: LogApplier,
  log: IntactLog,
  base: BaseState,
  end: number,
): Promise<Omit<RecoveredState, 'base' | 'databases'>> {
  let { index: lastIndex, term: lastTerm } = base;
  let isNewer = false;
  try {
    for await (const { first, entries } of log.read(lastIndex)) {
      if (lastIndex >= end || first > lastIndex + 1) break;
      for (const entry of entries.slice(lastIndex + 1 - first, end + 1 - first)) {
        isNewer = entry.type === 'command' && !isKnownCommand(entry.data);
        if (entry.type === 'configuration') decodeConfiguration(entry.data);
        await applier.apply({ first: lastIndex + 1, entries: [entry] });
        lastIndex++;
        lastTerm = entry.term;
      }
    }
    return { lastIndex, lastTerm, failure: undefined };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const message = `log entry ${lastIndex + 1} cannot be decoded: ${error.message}.`;
    const failure = new QuorateError(isNewer ? 'FORMAT_UNSUPPORTED' : 'MALFORMED', message);
    return { lastIndex, lastTerm, failure };
  }
}
