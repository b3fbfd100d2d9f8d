import { readFileSync, statSync } from 'node:fs';

/** Resources that processes have used, counted by the operating system; Linux only. */
export interface SystemUse {
  readonly cpuSeconds: number;
  /**
   * Bytes changed in the cache or written past it, as the kernel counts them. This includes allocated space, and with
   * large folios up to 2 MB for a write of 4 KB.
   */
  readonly writtenBytes: number;
  readonly residentBytes: number;
}

const TICKS = 100;
const PAGE = 4096;

/** Returns the sum over processes; undefined = there is no /proc. */
export function systemUse(pids: readonly number[]): SystemUse | undefined {
  try {
    return pids.map(useOf).reduce((a, b) => ({
      cpuSeconds: a.cpuSeconds + b.cpuSeconds,
      writtenBytes: a.writtenBytes + b.writtenBytes,
      residentBytes: a.residentBytes + b.residentBytes,
    }));
  } catch {
    return undefined;
  }
}

function useOf(pid: number): SystemUse {
  const io = readFileSync(`/proc/${pid}/io`, 'utf8');
  const field = (name: string): number => Number(io.match(`\\n${name}: (\\d+)`)?.[1] ?? 0);
  const rest = statOf(pid);
  return {
    cpuSeconds: (Number(rest[11]) + Number(rest[12])) / TICKS,
    writtenBytes: field('write_bytes'),
    residentBytes: Number(rest[21]) * PAGE,
  };
}

/** Returns the fields that follow the name of a process, which is in parentheses and may contain blanks. */
function statOf(pid: number): string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/** Returns the CPU time of all processes that the main thread of `pid` has started, and theirs, also if they have ended. */
export function descendantCpuSeconds(pid: number): number {
  const ended = statOf(pid).slice(13, 15);
  let seconds = (Number(ended[0]) + Number(ended[1])) / TICKS;
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  for (const child of children.map(Number)) {
    try {
      const own = statOf(child).slice(11, 13);
      seconds += (Number(own[0]) + Number(own[1])) / TICKS + descendantCpuSeconds(child);
    } catch {
      // The child has just ended, so its time has moved to the parent.
      return descendantCpuSeconds(pid);
    }
  }
  return seconds;
}

/** Operations that the disk of a directory has completed, for all processes. */
export interface DeviceUse {
  /** Includes flushes. */
  readonly writes: number;
  readonly bytes: number;
}

const SECTOR = 512;

/**
 * Counts the writes of the disk. Synced calls of all kinds (O_DSYNC, RWF_DSYNC, fdatasync) end as such writes, while
 * unsynced data may be merged or delayed. The count is right only if nothing else writes. Undefined = there is no
 * /proc/diskstats with this disk.
 */
export function deviceUse(directory: string): DeviceUse | undefined {
  try {
    const { dev } = statSync(directory);
    const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >> 12) & 0xfff00)];
    for (const line of readFileSync('/proc/diskstats', 'utf8').split('\n')) {
      const fields = line.trim().split(/\s+/);
      if (Number(fields[0]) !== major || Number(fields[1]) !== minor) continue;
      return {
        writes: Number(fields[7]) + Number(fields[18] ?? 0),
        bytes: Number(fields[9]) * SECTOR,
      };
    }
  } catch {
    // Not Linux.
  }
  return undefined;
}
