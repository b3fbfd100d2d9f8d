import { printable } from '../common/base/index.ts';
import type { HealthContext } from './replication-problem.ts';

/**
 * Returns a warning for each member that knows no other from its settings, as the first node of a cluster that has grown.
 * After the loss of its disk, only a call from another member keeps it from creating a second cluster.
 */
export function loneStartWarnings({
  members,
  states,
  terms,
}: Pick<HealthContext, 'members' | 'states' | 'terms'>): readonly string[] {
  if (members.length < 2) return [];
  const all = members.map(({ address }) => address).toSorted();
  return members
    .filter(({ id }) => states.find((state) => state.id === id)?.profile?.startsAlone === true)
    .map(({ address }) =>
      printable(
        `${address} was started without the addresses of the other members. If it loses its disk while none of them can reach it, it creates a second cluster. ` +
          `Restart it with ${terms.setting('--peers', all.join())}, and without ${terms.setting('--id')} if it has one`,
      ),
    );
}
