import { PAGE_SIZE_BYTES, sizeText } from '../../common/base/index.ts';
import { stoppable } from './interrupt.ts';
import { type Progress, withProgress } from './progress-line.ts';

/**
 * Runs a job that copies pages and prints the text it returns. Shows progress on a terminal. Ctrl-C aborts the job,
 * which leaves no files behind. Resolves to the exit code.
 */
export function copyPages(
  run: (signal: AbortSignal, progress: Progress) => Promise<string>,
): Promise<number> {
  const copy = async (signal: AbortSignal): Promise<number> => {
    console.log(await withProgress(pagesDoneText, (progress) => run(signal, progress)));
    return 0;
  };
  return stoppable(copy, () => 'no partial files were left behind');
}

export function pagesText(pages: number): string {
  return sizeText(pages * PAGE_SIZE_BYTES);
}

export function pagesDoneText(done: number, all: number): string {
  return `${pagesText(done)} of ${pagesText(all)}`;
}
