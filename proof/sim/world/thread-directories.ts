import type { Port } from '../../../src/common/base/index.ts';
import { SeededRandom } from '../../../src/common/base/index.ts';
import type { ReadStoredPage } from '../../../src/common/cluster/index.ts';
import { type DirectoryMessage, SharedDirectory } from '../../../src/core/machine/index.ts';
import { simulatedPorts } from '../twins/ports.ts';
import type { ProcessFiles } from '../twins/process-files.ts';
import type { ProcessClock } from '../twins/scheduler.ts';

/** A real thread can take such a message from its port as soon as it was posted. */
const NO_DELAYS = { lowestMs: 0, highestMs: 0, holdRate: 0, holdMs: 0 };

/** How the threads of a node see the databases of its SQL thread: each through messages, and with its own page reader. */
export class ThreadDirectories {
  /** The SQL thread announces its databases and its memory on these. */
  readonly ports: Port<DirectoryMessage, never>[] = [];
  readonly reader: SharedDirectory;
  readonly application: SharedDirectory;
  /** It must not wait for the disk. */
  readonly consensus: SharedDirectory;

  constructor(clock: ProcessClock, files: ProcessFiles) {
    const connect = (readPlace?: ReadStoredPage): SharedDirectory => {
      const random = new SeededRandom(0);
      const [own, port] = simulatedPorts<never, DirectoryMessage>(clock, random, NO_DELAYS);
      this.ports.push(port);
      return new SharedDirectory(own, readPlace);
    };
    this.reader = connect(files.pageReader());
    this.application = connect(files.pageReader());
    this.consensus = connect();
  }
}
