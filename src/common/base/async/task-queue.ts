/** Runs asynchronous tasks one after another, so that none overtakes an earlier one. */
export class TaskQueue {
  /** Resolves when all tasks so far have ended, even if some have failed. Only this class changes it. */
  settled: Promise<unknown> = Promise.resolve();

  /** Runs `task` after the earlier tasks, never synchronously, and returns its result or its error. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const result = this.settled.then(task);
    this.settled = result.catch(() => undefined);
    return result;
  }
}
