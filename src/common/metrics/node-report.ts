import type { MemoryMeasurements, NodeMeasurements } from './public.ts';

/** The part of `NodeMeasurements` from the consensus thread. The thread that started the node adds the rest. */
export interface NodeReport
  extends Pick<
    NodeMeasurements,
    'at' | 'raft' | 'log' | 'backup' | 'requests' | 'timerDelay' | 'databases' | 'slowStatements'
  > {
  readonly memory: Pick<
    MemoryMeasurements,
    'pageBytes' | 'pageBytesFree' | 'pagesRead' | 'sqliteBytes'
  >;
}
