import { useState } from 'preact/hooks';
import { DatabaseChoice } from './database-choice.tsx';
import { bytesText, countText, durationText, numberText } from './format.ts';
import type { LockReport, TableReport, TableSize, TablesReport } from './public.ts';
import { type Column, Table } from './table.tsx';
import { useCall } from './use-call.ts';
import { chosenDatabase, sqlLink, type ViewProps } from './view.ts';

const COLUMNS_SHOWN = 12;

const LOCK_COLUMNS: readonly Column<LockReport>[] = [
  ['Lock', ({ name }) => name],
  ['Held by', ({ holder }) => holder],
  ['Held for', ({ heldMs }) => durationText(heldMs), 'number'],
  ['Waiting', ({ waiting }) => numberText(waiting), 'number'],
];

type Sizes = { readonly sizes: readonly TableSize[] };

export function TablesView({ cluster: { databases }, hash }: ViewProps) {
  const chosen = chosenDatabase(hash, databases);
  if (chosen === undefined) {
    return (
      <p class="panel quiet empty">
        There is no database yet. The first <code>CREATE TABLE</code> creates one.
      </p>
    );
  }
  return (
    <>
      <DatabaseChoice view="data" databases={databases} chosen={chosen} />
      <Tables key={chosen} database={chosen} />
    </>
  );
}

function Tables({ database }: { readonly database: string }) {
  const [wanted, setWanted] = useState('');
  const [again, setAgain] = useState(0);
  const { value, failure } = useCall<TablesReport>('tables', { database }, again);
  const measured = useCall<Sizes>('sizes', { database }, again);
  if (value === undefined) {
    if (failure !== undefined) return <p class="notice bad">{failure}</p>;
    return <p class="quiet">Reading the schema …</p>;
  }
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
        <button type="button" class="end" onClick={() => setAgain(again + 1)}>
          Refresh
        </button>
      </header>
      {measured.failure !== undefined && (
        <p class="notice">Table sizes are not available: {measured.failure}</p>
      )}
      <div class="scrolls">
        <Table columns={columns} rows={shown} keyOf={({ name }) => name} />
      </div>
      {value.more > 0 && <p class="quiet">and {numberText(value.more)} more</p>}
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
  const share = ({ name }: TableReport) => (
    <i class="share">
      <b style={{ width: `${(totalBytes(sizes.get(name)) / most) * 100}%` }} />
    </i>
  );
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
