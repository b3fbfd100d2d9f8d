import { numberText } from './format.ts';
import type { ClusterReport, ListedReplica } from './public.ts';
import { type Column, Table } from './table.tsx';

/** Lists the nodes with the option `replica`, if there are any. */
export function ReplicaTable({ cluster }: { readonly cluster: ClusterReport }) {
  if (cluster.replicas === undefined) return null;
  const name = ({ address }: ListedReplica) => (
    <>
      <code>{address}</code> {address === cluster.address && <span class="quiet">this node</span>}
    </>
  );
  const columns: readonly Column<ListedReplica>[] = [
    ['Replica', name],
    ['State', ({ state }) => state],
    ['Lag', ({ lag }) => numberText(lag), 'number'],
  ];
  return (
    <section class="panel scrolls members" aria-label="Replicas">
      <Table columns={columns} rows={cluster.replicas} keyOf={({ id }) => id} />
    </section>
  );
}
