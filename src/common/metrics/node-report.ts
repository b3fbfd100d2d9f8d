import type {
  ActivityEntry,
  ConflictEntry,
  MemoryMeasurements,
  NodeMeasurements,
  RunningMigration,
} from './public.ts';

/** One node's part of `cluster.activity()`. */
export interface NodeActivity {
  readonly entries: readonly ActivityEntry[];
  readonly conflicts: readonly ConflictEntry[];
  readonly migrations: readonly RunningMigration[];
}

/** The part of `NodeMeasurements` from the consensus thread. The thread that started the node adds the rest. */
export interface NodeReport
  extends Pick<
    NodeMeasurements,
    | 'at'
    | 'raft'
    | 'log'
    | 'backup'
    | 'commitAheadMs'
    | 'defects'
    | 'failingJobs'
    | 'relays'
    | 'requests'
    | 'timerDelay'
    | 'databases'
    | 'slowStatements'
  > {
  readonly memory: Pick<
    MemoryMeasurements,
    'pageBytes' | 'pageBytesFree' | 'pagesRead' | 'sqliteBytes'
  >;
}
