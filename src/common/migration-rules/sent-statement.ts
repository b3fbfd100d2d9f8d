import { firstFew, shortened } from '../base/index.ts';

/** An SQL statement that a release of the application sent recently, with its values blanked (`statementShape`). */
export interface SentStatement {
  readonly sql: string;
  readonly release: string;
  /** Identifies the migrations that the sending release knows (`declarationOf`). */
  readonly declaration: string;
  /** Address of the participant that sent the statement last, or its id if the address is unknown. */
  readonly by: string;
  /** Time since the statement was last sent. */
  readonly ageMs: number;
  /**
   * Set on the leader if the statement has run only in other databases, so that it must not be quoted.
   * @internal
   */
  readonly isHidden?: boolean;
}

/** A statement that fails or behaves differently after a migration. */
export interface BrokenStatement extends SentStatement {
  /** The reason, as a clause: 'it fails: no such column: a'. */
  readonly reason: string;
}

const STATEMENTS_SHOWN = 3;
const CHARACTERS_SHOWN = 160;
const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;

/** Says which release sends which statement, and why it does not work after the migration. */
export function brokenText(migration: string, broken: readonly BrokenStatement[]): string {
  return firstFew(broken, STATEMENTS_SHOWN, (statement) => {
    const { sql, release, by, ageMs, reason } = statement;
    const who = release === '' ? 'an older instance' : `release ${release}`;
    if (statement.isHidden)
      return `${who} runs a statement in another database that ${migration} would break (a dry run with access to both databases shows it)`;
    const text = shortened(sql, CHARACTERS_SHOWN);
    return `${who} runs \`${text}\` (last seen ${agoText(ageMs)} on ${by}); after ${migration}, ${reason}`;
  });
}

function agoText(ms: number): string {
  if (ms < MINUTE_MS) return `${Math.round(ms / SECOND_MS)} s ago`;
  return `${Math.round(ms / MINUTE_MS)} min ago`;
}
