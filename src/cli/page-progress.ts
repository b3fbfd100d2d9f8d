import { stoppable } from './interrupt.ts';
import { type Progress, withProgress } from './progress-line.ts';

const MEGABYTE_PAGES = 256;

/**
 * Runs a job that copies pages and prints the text it returns. Shows progress on a terminal. Ctrl-C aborts the job,
 * which leaves no files behind. Resolves to the exit code.
 */
export function copyPages(
  run: (signal: AbortSignal, progress: Progress) => Promise<string>,
): Promise<number> {
  const share = (done: number, all: number): string => `${megabytes(done)} of ${megabytes(all)} MB`;
  const copy = async (signal: AbortSignal): Promise<number> => {
    console.log(await withProgress(share, (progress) => run(signal, progress)));
    return 0;
  };
  return stoppable(copy, () => 'no partial files were left behind');
}

export function megabytes(pages: number): string {
  return (pages / MEGABYTE_PAGES).toFixed(1);
}

/** Formats the size of some pages with a unit that suits it. */
export function pagesText(pages: number): string {
  return pages < MEGABYTE_PAGES
    ? `${(pages * 1024) / MEGABYTE_PAGES} KB`
    : `${megabytes(pages)} MB`;
}
