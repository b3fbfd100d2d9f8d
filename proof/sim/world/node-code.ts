import { LIMITS } from '../../../src/common/base/index.ts';
import { NodeRecorder } from '../../../src/common/metrics/index.ts';
import { Forks, Machine, Reader, ShortReader } from '../../../src/core/machine/index.ts';
import { FoundDirectory, Node } from '../../../src/core/node/index.ts';
import { SlotArena } from '../../../src/core/pages/index.ts';
import { Server } from '../../../src/core/server/index.ts';

/** The parts from which a simulated process assembles its node. A released version has the same ones. */
export interface NodeCode {
  /** SQLite as a release compiles it, since each one patches it in its own way. Default: today's. */
  readonly module?: WebAssembly.Module;
  readonly LIMITS: typeof LIMITS;
  readonly NodeRecorder: typeof NodeRecorder;
  readonly Forks: typeof Forks;
  readonly Machine: typeof Machine;
  readonly Reader: typeof Reader;
  readonly ShortReader: typeof ShortReader;
  readonly FoundDirectory: typeof FoundDirectory;
  readonly Node: typeof Node;
  readonly SlotArena: typeof SlotArena;
  readonly Server: typeof Server;
}

export const CURRENT_CODE: NodeCode = {
  LIMITS,
  NodeRecorder,
  Forks,
  Machine,
  Reader,
  ShortReader,
  FoundDirectory,
  Node,
  SlotArena,
  Server,
};
