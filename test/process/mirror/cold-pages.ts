import { eventually } from '../../support/processes/processes.ts';
import type { Cluster } from './cluster.ts';
import type { Instance } from './instance.ts';
import { applicationThread, remote } from './readers.ts';
import type { Tenant } from './tenant.ts';

/*
 * Makes each thread of a node read cold pages, which are only on its disk. The metric quorate_pages_read_total counts
 * them for the whole node. So the node is otherwise idle, and gets statements that only one kind of thread can run.
 */

/** The documents are read in this many parts, until a thread has met enough cold pages. */
const PARTS = 16;
/** More than a node reads meanwhile for the schema and its own tables. */
const ENOUGH_PAGES = 25;
/** Lengths of values that have overflow pages, but are small enough for the consensus thread. */
const SHORT_VALUES = 'octet_length(body) between 5000 and 16000';

/** Compares what each thread of an instance reads from the disk with the mirror. A member becomes the leader. */
export async function readColdPages(
  cluster: Cluster,
  instance: Instance,
  tenant: Tenant,
): Promise<void> {
  const port = remote(cluster, instance);
  const local = applicationThread(instance);
  const documents = (part: string): string => `select * from document where ${part} order by id`;
  const probes: Record<string, (part: string) => Promise<void>> = {
    // The consensus thread never waits for the disk. It must hand such a query on to a reader.
    'short queries': async (part) => {
      const ids = tenant.mirror.query(`select id from document where ${part} and ${SHORT_VALUES}`);
      for (const { id } of ids) await tenant.compare(port, documents(`id = ${id}`));
    },
    'a reader': (part) => tenant.compare(port, documents(part)),
    "the application's thread": (part) => tenant.compare(local, documents(part)),
  };
  if (instance !== cluster.replica) {
    probes['the SQL thread'] = async (part) => {
      await cluster.makeLeader(instance);
      const excerpts = `select id, substr(body, length(body) / 2, 9) from document where ${part}`;
      await tenant.execute([`replace into excerpt ${excerpts}`, []]);
    };
  }
  await tenant.untilAppliedOn(instance);
  let parts = 0;
  for (const [thread, probe] of Object.entries(probes)) {
    const before = await pagesReadWhenIdle(instance);
    for (let tried = 0; (await pagesRead(instance)) < before + ENOUGH_PAGES; tried++) {
      if (tried === 3 * PARTS) throw new Error(`no cold pages for ${thread} of ${instance.name}`);
      await probe(`id % ${PARTS} = ${parts++ % PARTS}`);
    }
  }
  await tenant.compare(port, 'select * from excerpt order by id');
}

function pagesRead(instance: Instance): Promise<number> {
  return eventually(`the metrics of ${instance.name}`, async () => {
    const { state, memory } = await instance.measurements();
    return state === 'running' ? memory.pagesRead : undefined;
  });
}

function pagesReadWhenIdle(instance: Instance): Promise<number> {
  let previous: number | undefined;
  return eventually(`${instance.name} to be idle`, async () => {
    const pages = await pagesRead(instance);
    if (pages === previous) return pages;
    previous = pages;
    return undefined;
  });
}
