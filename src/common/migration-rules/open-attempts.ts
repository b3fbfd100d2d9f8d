/*
 * The leader records an attempt before it begins, with the error that applies if it never records an outcome. So the
 * tables alone cannot tell a running attempt from one whose leader or instance has stopped.
 */

/** Stored records are recognised by these words, so they never change. */
const UNFINISHED = 'the migration did not finish, because ';

/** The part of a migration's record that is about its attempts. The last of `texts` was tried last. */
interface Attempted {
  readonly attempts: number;
  readonly error: string;
  readonly texts: Readonly<Record<string, { readonly beganMs?: number | undefined }>> | undefined;
}

/** An attempt that has recorded no outcome. */
export interface OpenAttempt {
  readonly namespace: string;
  readonly name: string;
  /** Differs from one attempt at the migration to the next. */
  readonly id: string;
}

/** Returns the error that is stored when `instance` begins an attempt. */
export function unfinishedText(instance: string): string {
  return `${UNFINISHED}either the leader or the instance that requested it, ${instance}, stopped`;
}

/** Identifies the job's last attempt if that has recorded no outcome. */
export function openAttemptId({ attempts, error, texts = {} }: Attempted): string | undefined {
  if (!error.startsWith(UNFINISHED)) return undefined;
  return `${attempts} ${Object.values(texts).at(-1)?.beganMs} ${error}`;
}

/** Returns the job as it is while its last attempt runs: that attempt is neither counted, nor has it an error. */
export function whileAttempting<Job extends Attempted>(job: Job): Job {
  const ended = { attempts: job.attempts - 1, error: '' };
  const [checksum, last] = Object.entries(job.texts ?? {}).at(-1) ?? [];
  const texts = checksum && last ? { ...job.texts, [checksum]: { ...last, ...ended } } : job.texts;
  return { ...job, ...ended, texts, isAttempting: true };
}
