import type { DatabaseImage } from '../contract.ts';
import type { MachineCalls } from '../machine-calls.ts';

/** Holds the committed version of a database, and returns its pages as a stream; undefined = no such database. */
export async function imageOf(
  calls: MachineCalls,
  database: string,
): Promise<DatabaseImage | undefined> {
  const id = calls.nextId();
  const { index, databases } = await calls.ask('cut', { kind: 'cut', id, database });
  const release = (): void => calls.releaseCut(id);
  if (databases.length === 0) {
    release();
    return undefined;
  }
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    const [next] = await calls.nextPages('read-cut', id, []);
    if (next !== undefined) controller.enqueue(next.images);
    else {
      release();
      controller.close();
    }
  };
  const content = new ReadableStream<Uint8Array>({ pull, cancel: release }, { highWaterMark: 0 });
  return { index, pages: databases[0].pages, chunks: () => content.values() };
}
