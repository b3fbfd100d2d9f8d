import type { LogIndex, Member, NodeId, Value } from '../../common/base/index.ts';
import type { ExtensionWork, IntegerReader, StatementResult } from '../../common/wire/index.ts';
import type { Call } from '../call.ts';
import type { ExecutedBy, ReadFrom, RowForm, StatementInfo } from '../types.ts';

export type { StatementResult, StatementText } from '../../common/wire/index.ts';

/** Receives rows as they arrive. `taken` lets the server send more. */
export type RowsHandler = (
  statementIndex: number,
  columns: readonly string[],
  rows: Value[][],
  taken: () => void,
) => void;

/** Receives the answer to a request that returns one text. */
export class TextAnswer {
  /** '' = the request has returned no row. */
  text = '';
  readonly rows =
    (): RowsHandler =>
    (_statement, _columns, [row], taken) => {
      this.text = String(row?.[0] ?? '');
      taken();
    };
}

/** What to run on a database, and who receives its rows. */
export interface DatabaseRequest extends Pick<ExtensionWork, 'kind' | 'mode' | 'statements'> {
  /** Called for each attempt. If missing, the rows are dropped. */
  readonly rows?: (() => RowsHandler) | undefined;
  /**
   * Returns false once rows of an attempt have reached the caller. Omitted if rows reach the caller only at the end of
   * the request.
   */
  readonly repeatable?: (() => boolean) | undefined;
  /** False only if the request certainly changes nothing. If undefined, its SQL texts decide. */
  readonly write?: boolean | undefined;
}

/** A request with the options of its call, as links send it. */
export interface Run extends DatabaseRequest, ExtensionWork {
  readonly write: boolean;
  /** The request belongs to the open transaction of its stream. */
  readonly inTransaction: boolean;
  readonly readFrom: ReadFrom | undefined;
  readonly integers: IntegerReader;
  /** Form of the rows for the caller. */
  readonly form: RowForm;
}

export interface RunEnd {
  readonly index: LogIndex;
  readonly executedBy: ExecutedBy;
  readonly inTransaction: boolean;
  readonly results: readonly StatementResult[];
}

export interface LeaderClaim {
  /** HOST:PORT; '' = unknown. */
  readonly address: string;
  readonly self: boolean;
}

/** A cluster member, as a node reports it. */
export type LinkMember = Pick<Member, 'id' | 'address'>;

export interface StreamOptions {
  readonly database: string;
  readonly readOnly: boolean;
  readonly idleMs: number;
}

/** A sequence of statements that share one SQLite connection at the server. The stream ends when `place` closes. */
export interface LinkStream {
  readonly place: Place;
  readonly closed: boolean;
  run(run: Run, call: Call): Promise<RunEnd>;
  /** Closes the stream and rolls back its open transaction, without waiting for the server. */
  close(): void;
}

/**
 * Where statements run: a node, or one connection to a node that the program holds. Methods throw QuorateError for
 * errors from the server, and NotAnswered if no answer arrives.
 */
export interface Place {
  readonly address: string;
  readonly protocol: 'extension' | 'plain';
  readonly closed: boolean;
  run(run: Run, call: Call): Promise<RunEnd>;
  openStream(options: StreamOptions): LinkStream;
  describe(database: string, sql: string, call: Call): Promise<StatementInfo>;
}

/** A connection to one node, with our extension or with plain dqlite. */
export interface Link extends Place {
  readonly nodeId: NodeId;
  /** Returns the leader that the node knows. */
  leaderClaim(call: Call): Promise<LeaderClaim>;
  /** Returns all members that the node knows; none while no leader has contacted it. */
  members(call: Call): Promise<readonly LinkMember[]>;
  destroy(reason?: Error): void;
}

export interface LinkEvents {
  onClaim(link: Link, claim: LeaderClaim): void;
  /** Called when requests are pending and nothing has arrived from the node for a while. */
  onSilent(address: string): void;
  onLost(address: string): void;
}
