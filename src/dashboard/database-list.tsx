import { useState } from 'preact/hooks';
import { bytesText, countText, numberText } from './format.ts';
import { NoDatabase } from './no-database.tsx';
import type { ClusterReport } from './public.ts';
import { Share } from './share.tsx';
import { type Column, Table } from './table.tsx';
import { linkTo } from './view.ts';

/** Maximum number of rows. Ten thousand would freeze the page, and the search finds the others. */
const SHOWN_MAX = 200;

/** Lists the databases, the largest first, with their sizes on the node that serves the page. */
export function DatabaseList({ cluster }: { readonly cluster: ClusterReport }) {
  const [wanted, setWanted] = useState('');
  const { address, databases, node } = cluster;
  if (databases.length === 0) return <NoDatabase cluster={cluster} />;
  const sizes = new Map(node.databases.map(({ name, bytes }) => [name, bytes]));
  const bytesOf = (name: string): number => sizes.get(name) ?? 0;
  const largestFirst = databases.toSorted((a, b) => bytesOf(b) - bytesOf(a));
  const total = databases.reduce((sum, name) => sum + bytesOf(name), 0);
  const found = largestFirst.filter((name) => name.toLowerCase().includes(wanted.toLowerCase()));
  const most = bytesOf(largestFirst[0] ?? '');
  const columns: readonly Column<string>[] = [
    ['Database', (database) => <a href={linkTo('data', { database })}>{database}</a>],
    ['Size', (name) => bytesText(sizes.get(name)) || 'not on this node', 'number'],
    ['Relative size', (name) => <Share size={bytesOf(name)} most={most} />, 'wide-only'],
  ];
  return (
    <section class="panel">
      <header class="toolbar">
        <input
          type="search"
          placeholder="Find a database"
          aria-label="Find a database"
          value={wanted}
          onInput={({ currentTarget }) => setWanted(currentTarget.value)}
        />
        <span class="quiet">
          {countText(databases.length, 'database')}, {bytesText(total)} on {address}
        </span>
      </header>
      <Table columns={columns} rows={found.slice(0, SHOWN_MAX)} keyOf={(name) => name} />
      {found.length > SHOWN_MAX && (
        <p class="quiet more">and {numberText(found.length - SHOWN_MAX)} more</p>
      )}
    </section>
  );
}
