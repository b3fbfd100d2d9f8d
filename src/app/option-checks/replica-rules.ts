import { QuorateError, sameAddress, termsOf } from '../../common/base/index.ts';
import { isNode } from '../../common/platform/index.ts';
import { isObject } from '../node-options/value-rules.ts';
import type { StartOptions } from '../options.ts';

/** The options that only a member can follow, with their flags. */
const OF_MEMBERS = {
  backup: ['--backup-to'],
  id: ['--id'],
  start: ['--start'],
  moved: ['--moved'],
  roles: ['--roles', '--voters', '--standbys'],
  weight: ['--weight'],
  failureDomain: ['--failure-domain'],
  raftLogFormat: ['--raft-log-format'],
  autoAnalyze: ['--auto-analyze'],
} as const satisfies Partial<Record<keyof StartOptions, readonly string[]>>;

export const MEMBER_OPTIONS: readonly string[] = Object.keys(OF_MEMBERS);

/** Throws OPTIONS unless a replica can do all that the options ask for. */
export function checkReplicaOptions(options: StartOptions): void {
  const { join = [], address } = options;
  const terms = termsOf(options);
  const refuse = (why: string): QuorateError => new QuorateError('OPTIONS', `a replica ${why}`);
  if (!isNode)
    throw refuse(
      'encrypts its files with a cipher that this JavaScript runtime lacks: use Node.js, or make this instance a client (connect, or QUORATE_SERVERS without QUORATE_REPLICA)',
    );
  for (const [name, flags] of Object.entries(OF_MEMBERS)) {
    const value = Reflect.get(options, name);
    const parts = isObject(value) ? Object.values(value) : [value];
    if (parts.some((part) => part && part !== 'auto'))
      throw refuse(
        `does not support ${terms.option(name, ...flags)}: set that on the members instead`,
      );
  }
  if (join.length === 0)
    throw refuse(`needs the addresses of members in ${terms.option('join', '--join')}`);
  if (join.some((member) => sameAddress(member, address)))
    throw refuse(
      `is no member, but its address ${address} is listed among the members: give it another address, or none`,
    );
}
