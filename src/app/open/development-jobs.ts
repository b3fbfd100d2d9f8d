import type { Database, Job } from '../../client/public.ts';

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
