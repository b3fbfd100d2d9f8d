import type { ManifestEntry } from '../../../src/common/migration-rules/index.ts';

/** A value as SQLite returns it. */
export type Cell = string | number | bigint | Uint8Array | null;

/** The state of the migrations in a database. */
export interface ViewState {
  readonly version: number;
  readonly floor: number;
  readonly chain: string;
  readonly fingerprint: string;
  readonly generation: number;
  readonly phase: string;
  /** Contracts that are applied: name → checksum. */
  readonly contracts: Readonly<Record<string, string>>;
}

export interface ViewMigration {
  readonly version: number;
  readonly name: string;
  readonly kind: string;
  readonly checksum: string;
  readonly chain: string;
  readonly run: string;
}

export interface ViewMember {
  readonly id: string;
  readonly kind: string;
  readonly manifest: string;
  readonly state: string;
  /** Differs at each start of a participant of the simulator. */
  readonly release: string;
}

export interface ViewJob {
  readonly name: string;
  readonly attempts: number;
  /** The cursor of a backfill. */
  readonly after: Cell;
}

/** The database after an entry of the log, with everything that the rules of migrations refer to. */
export interface SchemaView {
  readonly index: number;
  readonly state: ViewState | undefined;
  readonly history: readonly ViewMigration[];
  readonly members: readonly ViewMember[];
  /** By digest: the migrations that the code knows. */
  readonly manifests: ReadonlyMap<string, readonly ManifestEntry[]>;
  readonly jobs: readonly ViewJob[];
  /** Policy for sessions that declare nothing. */
  readonly undeclared: string;
  /** Canonical text of the schema, without the engine's own tables and the objects of an open column change. */
  readonly schema: string;
  readonly fingerprint: string;
  /** Rows of each table. */
  readonly counts: ReadonlyMap<string, number>;
  readonly danglingReferences: number;
  /** Releases that have written, in order. */
  readonly trail: readonly string[];
  /** By key: how often the backfill has filled the row; empty before there is a column to fill. */
  readonly touched: ReadonlyMap<number, number>;
  /** Number of rows that the backfill has not filled. */
  readonly unfilled: number;
  /** The sum of all prices in cents, by each column in which a release may read it now. */
  readonly totals: ReadonlyMap<string, number>;
}

export const EMPTY_VIEW: SchemaView = {
  index: 0,
  state: undefined,
  history: [],
  members: [],
  manifests: new Map(),
  jobs: [],
  undeclared: 'allow',
  schema: '',
  fingerprint: '',
  counts: new Map(),
  danglingReferences: 0,
  trail: [],
  touched: new Map(),
  unfilled: 0,
  totals: new Map(),
};
