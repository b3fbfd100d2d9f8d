import { useState } from 'preact/hooks';
import { CallStatus } from './call-status.tsx';
import { DatabaseChoice } from './database-choice.tsx';
import { DatabaseList } from './database-list.tsx';
import { bytesText, countText, durationText, numberText } from './format.ts';
import { NoDatabase } from './no-database.tsx';
import type { LockReport, TableReport, TableSize, TablesReport } from './public.ts';
import { Share } from './share.tsx';
import { type Column, Table } from './table.tsx';
import { useCall } from './use-call.ts';
import { chosenDatabase, sqlLink, type ViewProps, valueIn } from './view.ts';

const COLUMNS_SHOWN = 12;

const LOCK_COLUMNS: readonly Column<LockReport>[] = [
  ['Lock', ({ name }) => name],
  ['Held by', ({ holder }) => holder],
  ['Held for', ({ heldMs }) => durationText(heldMs), 'number'],
  ['Waiting', ({ waiting }) => numberText(waiting), 'number'],
];

type Sizes = { readonly sizes: readonly TableSize[] };

/** Shows the tables of the database that the URL names, or else the list of databases. */
export function TablesView({ cluster, hash }: ViewProps) {
  const { databases } = cluster;
  const chosen = valueIn(hash, 'database') && chosenDatabase(hash, databases);
  if (!chosen) return <DatabaseList cluster={cluster} />;
  return (
    <>
      <DatabaseChoice view="data" databases={databases} chosen={chosen} />
      {databases.includes(chosen) ? (
        <Tables key={chosen} database={chosen} />
      ) : (
        <NoDatabase cluster={cluster} name={chosen} />
      )}
    </>
  );
}

function Tables({ database }: { readonly database: string }) {
  const [wanted, setWanted] = useState('');
  const listed = useCall<TablesReport>('tables', { database });
  const measured = useCall<Sizes>('sizes', { database });
  const { value } = listed;
  const status = <CallStatus subject={`the tables of ${database}`} state={listed} />;
  if (value === undefined) return status;
  const refresh = (): void => {
    listed.refresh();
    measured.refresh();
  };
  const text = wanted.toLowerCase();
  const shown = value.tables.filter(({ name }) => name.toLowerCase().includes(text));
  const columns = tableColumns(database, measured.value?.sizes ?? []);
  return (
    <section class="panel">
      <header class="toolbar">
        <input
          type="search"
          placeholder="Find a table"
          aria-label="Find a table"
          value={wanted}
          onInput={({ currentTarget }) => setWanted(currentTarget.value)}
        />
        <span class="quiet">
          {countText(value.tables.length + value.more, 'table')}, {bytesText(value.bytes)}
        </span>
        <button type="button" class="end" onClick={refresh}>
          Refresh
        </button>
      </header>
      {status}
      {measured.failure !== undefined && (
        <CallStatus subject="the sizes of the tables" state={measured} />
      )}
      <div class="scrolls">
        <Table columns={columns} rows={shown} keyOf={({ name }) => name} />
      </div>
      {value.more > 0 && <p class="quiet more">and {numberText(value.more)} more</p>}
      {value.locks.length > 0 && (
        <div class="scrolls">
          <Table columns={LOCK_COLUMNS} rows={value.locks} keyOf={({ name }) => name} />
        </div>
      )}
    </section>
  );
}

function tableColumns(database: string, all: readonly TableSize[]): Column<TableReport>[] {
  const sizes = new Map(all.map((size) => [size.name, size]));
  const most = Math.max(1, ...all.map(totalBytes));
  const share = ({ name }: TableReport) => <Share size={totalBytes(sizes.get(name))} most={most} />;
  return [
    ['Table', (table) => tableLink(database, table)],
    ['Rows', ({ name }) => numberText(sizes.get(name)?.rows), 'number'],
    ['Size', ({ name }) => sizeCell(sizes.get(name)), 'number'],
    ['Relative size', share, 'wide-only'],
    ['Columns', columnNames, 'wide-only columns'],
  ];
}

function totalBytes(size: TableSize | undefined): number {
  return size === undefined ? 0 : size.bytes + size.indexBytes;
}

function tableLink(database: string, { name, kind }: TableReport) {
  const sql = `SELECT * FROM "${name.replaceAll('"', '""')}" LIMIT 100;`;
  return (
    <>
      <a {...sqlLink({ database, sql })}>{name}</a>
      {kind !== 'table' && <small class="quiet"> {kind}</small>}
    </>
  );
}

function sizeCell(size: TableSize | undefined) {
  const indexes = `Includes ${bytesText(size?.indexBytes)} of indexes`;
  return size && <span title={indexes}>{bytesText(totalBytes(size))}</span>;
}

function columnNames({ columns }: TableReport) {
  const shown = columns.slice(0, COLUMNS_SHOWN).map(({ name, type }) => (
    <span key={name} title={type}>
      {name}
    </span>
  ));
  return [shown, columns.length > COLUMNS_SHOWN && ` and ${columns.length - COLUMNS_SHOWN} more`];
}
