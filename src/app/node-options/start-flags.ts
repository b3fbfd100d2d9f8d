import { durationText, limitFlag } from '../../common/base/index.ts';
import type { StartOptions } from '../options.ts';

/** The value of each flag: `true` for a flag without a value; `false` or undefined if the flag is not set. */
type Flags = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * Returns the flags of `quorate start` that a replacement for this node needs, such as `--voters 5`, so that `quorate
 * status` can print a whole command. Words in capitals stand for values that are secret or differ between hosts.
 * `--peers` has no value, since the members at that time are the right one.
 */
export function startFlagsOf(options: StartOptions): readonly string[] {
  const limits = Object.entries(options.limits ?? {}).map(([name, value]) => [
    limitFlag(name),
    value,
  ]);
  const flags: Flags = {
    ...securityFlags(options),
    ...clusterFlags(options),
    ...httpFlags(options),
    ...backupFlags(options),
    ...Object.fromEntries(limits),
  };
  return Object.entries(flags).flatMap(([flag, value]) => {
    if (value === undefined || value === false) return [];
    return value === true ? flag : `${flag} ${value}`;
  });
}

function securityFlags({ tls, acceptTokens, insecure, encryptionKey }: StartOptions): Flags {
  return {
    '--cert': tls && 'FILE',
    '--key': tls && 'FILE',
    '--ca': tls?.ca && 'FILE',
    '--accept-tokens': acceptTokens,
    '--insecure': insecure,
    '--key-file': encryptionKey && 'FILE',
  };
}

function clusterFlags(options: StartOptions): Flags {
  const { roles = {}, bind, failureDomain, snapshot, memoryBytes } = options;
  return {
    '--peers': options.peers !== undefined,
    '--bind': bind && 'HOST:PORT',
    ...(roles === 'manual'
      ? { '--roles': 'manual' }
      : { '--voters': roles.voters, '--standbys': roles.standbys }),
    '--failure-domain': failureDomain !== undefined && 'N',
    '--election-timeout': options.electionTimeoutMs,
    '--heartbeat': options.heartbeatMs,
    '--snapshot-threshold': snapshot?.threshold,
    '--snapshot-trailing': snapshot?.trailing,
    '--raft-log-format': options.raftLogFormat,
    '--memory': memoryBytes && `${Math.floor(memoryBytes / 2 ** 20)}MiB`,
    '--readers': options.readers,
    '--dqlite-reads': options.dqliteReads,
  };
}

function httpFlags({ http }: StartOptions): Flags {
  if (http === undefined) return {};
  return {
    '--http': 'HOST:PORT',
    '--http-token-file': http.tokens && 'FILE',
    '--http-dashboard': http.dashboard,
    '--http-consistency': http.consistency,
    '--http-database': http.database && 'NAME',
    '--http-url': http.url && 'URL',
  };
}

function backupFlags({ backup }: StartOptions): Flags {
  if (backup === undefined) return {};
  return {
    '--backup-every': durationText(backup.everyMs),
    '--backup-to': 'DESTINATION',
    '--backup-log': backup.log === false && 'off',
    '--keep': backup.keep,
    '--backup-key-file': backup.encryptionKey && 'FILE',
    '--s3-endpoint': backup.s3?.endpoint && 'URL',
    '--s3-region': backup.s3?.region && 'REGION',
  };
}
