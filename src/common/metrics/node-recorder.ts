import { type Clock, type Logger, silent } from '../base/index.ts';
import { DefectRecorder } from './defect-recorder.ts';
import { Latency } from './latency.ts';
import type { WorkProgress } from './public.ts';
import { RequestRecorder } from './request-recorder.ts';
import { WorkTracker } from './work-tracker.ts';

/** Collects the metrics of the thread that runs Raft. It uses bounded memory and no timer. */
export class NodeRecorder {
  readonly requests: RequestRecorder;
  readonly defects: DefectRecorder;
  readonly logWrites = new Latency();
  readonly timerDelay = new Latency();

  readonly work: WorkTracker;

  /** `onProgress` is called with the progress of long tasks, such as loading a snapshot. */
  constructor(
    clock: Clock,
    log: Logger = silent,
    onProgress: (work: readonly WorkProgress[]) => void = () => undefined,
  ) {
    this.requests = new RequestRecorder(clock);
    this.defects = new DefectRecorder(clock, log);
    this.work = new WorkTracker(clock, log, onProgress);
  }
}
