import type { NodeStatusReport } from '../client/index.ts';

/** A flag with at most one plain value. Operators paste the command into a shell, so anything else is left out. */
const PLAIN_FLAG = /^--[a-z0-9-]+( [\w:]+)?$/;

/**
 * Returns the flags that a new member needs to match the others, each preceded by a space. A flag of any member is
 * included, so that a cluster that is only partly encrypted gets no further unencrypted member.
 */
export function replacementFlags(states: readonly NodeStatusReport[]): string {
  const byName = new Map<string, string>();
  for (const flag of states.flatMap(flagsOf).filter((each) => PLAIN_FLAG.test(each))) {
    const [name] = flag.split(' ');
    if (!byName.has(name)) byName.set(name, flag);
  }
  return [...byName.values()].map((flag) => ` ${flag}`).join('');
}

/** Nodes of earlier releases report no flags, so theirs are inferred from the rest of their status. */
function flagsOf({ profile, backup }: NodeStatusReport): readonly string[] {
  return (
    profile?.startFlags ?? [
      ...(profile?.certificateEndsAt ? ['--cert FILE', '--key FILE'] : []),
      ...(backup ? ['--backup-every TIME', '--backup-to DESTINATION'] : []),
      ...(profile?.dashboard ? ['--http HOST:PORT'] : []),
    ]
  );
}
