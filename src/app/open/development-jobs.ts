import type { Database, Job, Queue, QueueWorker } from '../../client/public.ts';

/**
 * Returns a `once` with which a job replaces the one of the same name. A hot reload runs the module that registers a job
 * again, but keeps the database, so each run would otherwise go to any version of the job.
 */
export function replacingJobs(database: Database): Database['once'] {
  const register = database.once.bind(database);
  const jobs = new Map<string, Job>();
  return (name, options, run) => {
    const job = register(name, options, run);
    void jobs.get(name)?.close();
    jobs.set(name, job);
    return job;
  };
}

/** Returns a `queue` with which a worker replaces the earlier one of its queue, for the same reason. */
export function replacingWorkers(database: Database): Database['queue'] {
  const open = database.queue.bind(database);
  const workers = new Map<string, QueueWorker>();
  return <T>(name: string): Queue<T> => {
    const queue = open<T>(name);
    const work = queue.work.bind(queue);
    queue.work = (options, handler) => {
      const worker = work(options, handler);
      void workers.get(name)?.close();
      workers.set(name, worker);
      return worker;
    };
    return queue;
  };
}
