import { settingNamed } from '../text/terms.ts';
import { isError } from '../value-kinds.ts';

/**
 * What an error of the operating system means for a node:
 * - 'passing': the process or host is short of something. The call can be repeated, unless it was a sync.
 * - 'space': the disk is full. The node serves reads, and stores writes again once there is space.
 * - 'fatal': the node must stop, since it no longer knows what its files hold.
 */
type SystemErrorKind = 'passing' | 'space' | 'fatal';

interface SystemError {
  readonly kind: SystemErrorKind;
  /** The cause and its remedy, for the operator. */
  readonly advice: string;
  /** The error's numbers on Linux and macOS, if Node has no name for it. */
  readonly numbers?: readonly number[];
}

const SHORT_OF_MEMORY: SystemError = {
  kind: 'passing',
  advice: `The host is short of memory: add memory, or lower ${settingNamed('--memory', 'memoryBytes')}`,
};
const FORBIDDEN: SystemError = {
  kind: 'fatal',
  advice:
    'Give the user that runs this process read and write permission for the directory and its files, as with chown -R',
};

/** Any error that is not named here is fatal. */
const SYSTEM_ERRORS: Readonly<Record<string, SystemError | undefined>> = {
  EMFILE: {
    kind: 'passing',
    advice:
      'The process is short of file descriptors: raise its limit (ulimit -Hn), or accept fewer connections',
  },
  ENFILE: {
    kind: 'passing',
    advice: 'The host is short of file descriptors: raise its limit (sysctl fs.file-max)',
  },
  ENOMEM: SHORT_OF_MEMORY,
  ENOBUFS: SHORT_OF_MEMORY,
  EAGAIN: { kind: 'passing', advice: 'The file system is busy: check what else uses it' },
  EINTR: { kind: 'passing', advice: 'Signals interrupt the process: check what sends them' },
  ENOSPC: { kind: 'space', advice: 'Free some disk space, or enlarge the volume' },
  EDQUOT: {
    kind: 'space',
    numbers: [122, 69],
    advice: 'The disk quota is used up: free some disk space, or raise the quota',
  },
  EACCES: FORBIDDEN,
  EPERM: FORBIDDEN,
  EROFS: {
    kind: 'fatal',
    advice:
      'A node must be able to write to its data directory: mount the volume read-write, or choose another directory',
  },
  EFBIG: {
    kind: 'fatal',
    advice: 'Remove the limit on the size of files (ulimit -f), or use another file system',
  },
  ESTALE: {
    kind: 'fatal',
    numbers: [116],
    advice: 'The network file system has lost the file: mount it again, or use a local disk',
  },
};

/** Returns the code of an error, such as ENOENT from the operating system, or '' if it has none. */
export function codeOf(error: unknown): string {
  if (!isError(error) || !('code' in error)) return '';
  const code = String(error.code);
  // Node says UNKNOWN or "Unknown system error" for an error that it has no name for.
  if (!/^unknown/i.test(code) || !('errno' in error)) return code;
  const number = -Number(error.errno);
  const names = Object.keys(SYSTEM_ERRORS);
  return names.find((name) => SYSTEM_ERRORS[name]?.numbers?.includes(number)) ?? code;
}

/** Whether the operating system has reported this error. Node's own codes, such as ERR_OUT_OF_RANGE, mean a defect. */
export function isSystemError(error: unknown): boolean {
  return isError(error) && ('errno' in error || /^E[A-Z0-9]+$/.test(codeOf(error)));
}

function kindOf(error: unknown): SystemErrorKind {
  return SYSTEM_ERRORS[codeOf(error)]?.kind ?? 'fatal';
}

export function isDiskFull(error: unknown): boolean {
  return kindOf(error) === 'space';
}

export function isShortage(error: unknown): boolean {
  return kindOf(error) === 'passing';
}

/** Returns the cause and the remedy of an error; undefined if its code alone suggests none. */
export function adviceFor(error: unknown): string | undefined {
  return SYSTEM_ERRORS[codeOf(error)]?.advice;
}

/** The code of a connection that a TLS server has closed on receiving the certificate. Users see it only as a `cause`. */
export const CLOSED_AFTER_HANDSHAKE = 'CLOSED_AFTER_HANDSHAKE';
