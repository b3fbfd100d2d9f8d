import { DecodeError, type Entry, type Member } from '../../common/base/index.ts';
import { decodeConfiguration } from '../../common/cluster/index.ts';
import { outlineOf } from '../../common/wire/index.ts';
import {
  type Checkpoint,
  type CommittedPosition,
  type IntactLog,
  isCommitted,
} from '../log/index.ts';
import type { BaseState } from './base-states.ts';

export interface KnownConfiguration {
  readonly index: number;
  readonly members: readonly Member[];
}

/** What one pass over the intact entries of a log finds, without applying them. */
export class LogSurvey {
  /** The intact entries, as ranges within one term, in order. */
  readonly ranges: { readonly first: number; last: number; readonly term: number }[] = [];
  readonly configurations: KnownConfiguration[] = [];
  /** For each database, the pages whose old content a delta needs. */
  readonly #deltaPages = new Map<string, Set<number>>();
  /** For each recorded position at which the log has an intact entry: whether that is the recorded one. */
  readonly matches = new Map<CommittedPosition, boolean>();

  static async of(log: IntactLog, positions: readonly CommittedPosition[]): Promise<LogSurvey> {
    const survey = new LogSurvey();
    for await (const { first, entries } of log.read()) {
      for (const [i, entry] of entries.entries()) survey.#add(first + i, entry);
      for (const position of positions) {
        const entry = entries[position.index - first];
        if (entry !== undefined) survey.matches.set(position, isCommitted(entry, position));
      }
    }
    return survey;
  }

  #add(index: number, { term, type, data }: Entry): void {
    const range = this.ranges.at(-1);
    // An interrupted truncation leaves the same entries in two segments.
    if (range !== undefined && index <= range.last) return;
    if (range?.term === term && range.last === index - 1) range.last = index;
    else this.ranges.push({ first: index, last: index, term });
    try {
      if (type === 'configuration')
        this.configurations.push({ index, members: decodeConfiguration(data).members });
      const outline = type === 'command' ? outlineOf(data) : undefined;
      if (outline?.isDelta !== true) return;
      const pages = this.#deltaPages.get(outline.database) ?? new Set();
      for (const number of outline.pageNumbers) pages.add(number);
      this.#deltaPages.set(outline.database, pages);
    } catch (error) {
      // Recovery reports the entry, if it gets there.
      if (!(error instanceof DecodeError)) throw error;
    }
  }

  readonly isInDelta = (database: string, pageNumber: number): boolean =>
    this.#deltaPages.get(database)?.has(pageNumber) === true;

  /** Whether the log has another entry than the one with which a state ends. */
  conflictsWith({ index, term }: BaseState): boolean {
    return this.ranges.some(
      (each) => each.first <= index && index <= each.last && each.term !== term,
    );
  }

  /** Returns the last entry that follows a state without a gap. */
  reachFrom(state: BaseState): number {
    let reach = state.index;
    if (this.conflictsWith(state)) return reach;
    for (const { first, last } of this.ranges) if (first <= reach + 1 && last > reach) reach = last;
    return reach;
  }

  /**
   * Whether a checkpoint belongs to this log (L12). If the entry that it names is lost, the remaining ones must agree
   * with it in terms and members. A log that dqlite's recovery has replaced does not: it has one more configuration.
   */
  agreesWith({ state, committed, terms }: Checkpoint, snapshots: readonly BaseState[]): boolean {
    const hasOtherTerm = (index: number, term: number): boolean =>
      index <= state.index &&
      (terms.findLast((each) => each.index <= index)?.term ?? term) !== term;
    const changes = [
      ...this.configurations.map(({ index }) => index),
      ...snapshots.map(({ info }) => info?.configurationIndex ?? 0),
    ];
    const isContradicted =
      this.ranges.some(
        ({ last, term }) => hasOtherTerm(last, term) && last > (terms[0]?.index ?? 0),
      ) || changes.some((index) => index > state.configurationIndex && index <= state.index);
    return this.matches.get(committed) ?? !isContradicted;
  }
}
