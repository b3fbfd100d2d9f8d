/*
 * Generates the history of a model. A model is a list of tables { name, columns, isIndexed, hasExpression }. Besides these columns
 * each table has `id` and a case-insensitive `label`. A column is text { name, isRequired }, or a reference
 * { name, parent, onDelete, onUpdate }. The table `doc` has `hasTextKey`, and a full-text index that refers to its rowids.
 * Tools that keep indexes in their rebuilds give a table with `hasExpression` one on `lower(label)`.
 */

const ACTIONS = [
  'cascade',
  'cascade',
  'set null',
  'set null',
  'set default',
  'restrict',
  'no action',
];
const STEPS = 4;
const IDS = [1, 2, 3, 4];

/** What no tool generates: triggers, an index with a collation, and full-text indexes. */
const HAND_WRITTEN = [
  'create table audit (what text)',
  'create trigger audited after delete on t1 begin insert into audit values (old.label); end',
  'create virtual table search using fts5(label)',
  'create trigger found after insert on t2 begin replace into search (rowid, label) values (new.id, new.label); end',
  'create trigger forgotten after delete on t2 begin delete from search where rowid = old.id; end',
  'create index audit_what on audit (what collate nocase)',
  "create virtual table search_doc using fts5(label, content = 'doc')",
];

/** Returns the rows of `doc` that each word finds. No migration may change that. */
export const SEARCH = IDS.map(
  (id) =>
    `select ${id} as word, id from doc where rowid in (select rowid from search_doc('word${id}'))`,
).join(' union all ');

/** Seeds and purges, as developers append them to a generated migration. */
const EDITS = {
  seed: (table) => [`insert into ${table} (label) values ('seed')`],
  purge: (table) => [`delete from ${table} where id = 2`],
  'purge and seed': (table) => [
    `delete from ${table} where id = (select max(id) from ${table})`,
    `insert into ${table} (label) values ('successor')`,
  ],
  reseed: (table) => [
    `delete from ${table} where id = 1`,
    `insert into ${table} (id, label) values (1, 'again')`,
  ],
  replace: (table) => [`replace into ${table} (id, label) values (3, 'replaced')`],
  renumber: (table) => [
    `update ${table} set id = (select max(id) + 100 from ${table}) where id = 4`,
  ],
};

/**
 * Returns the steps { before, after, changes, edit, rows, reindex, vacuums }, where `rows` is what the application writes
 * afterwards, and `reindex` fills the index of `doc` anew.
 * `kinds` are the changes that the tool can make.
 */
export function generateHistory({ below, pick }, kinds) {
  let model = [];
  let count = 0;
  const parents = () => model.filter(({ hasTextKey }) => !hasTextKey);
  const reindex = [
    "insert into search_doc (search_doc) values ('delete-all')",
    `insert into search_doc (rowid, label) select rowid, label from doc where id <> ${pick([0, 0, 2, 4])}`,
  ];
  const text = () => ({ name: `c${count++}`, isRequired: below(2) === 0 });
  const reference = (parent) => ({
    name: `r${count++}`,
    parent,
    onDelete: pick(ACTIONS),
    onUpdate: pick(ACTIONS),
  });

  function createTable() {
    const table = { name: `t${model.length}`, columns: [text(), text()], isIndexed: false };
    table.hasExpression = model.length % 2 === 1;
    if (model.length > 0) table.columns.push(reference(pick(parents()).name));
    model.push(table);
    if (below(3) === 0) table.columns.push(reference(pick(parents()).name));
    return { kind: 'create table', table };
  }

  /** Changes the model. Returns undefined if the table has nothing to change in this way. */
  function alter(kind, table) {
    const plain = table.columns.find(({ parent }) => !parent);
    const referring = table.columns.find(({ parent }) => parent);
    switch (kind) {
      case 'create table':
        return createTable();
      case 'add column':
      case 'add reference':
        table.columns.push(kind === 'add column' ? text() : reference(pick(parents()).name));
        return { kind: 'add column', table, column: table.columns.at(-1) };
      case 'drop column':
        table.columns = table.columns.filter((each) => each !== plain);
        return plain && { kind, table, column: plain };
      case 'change column':
        if (plain) plain.isRequired = !plain.isRequired;
        return plain && { kind, table, column: plain };
      case 'change action':
        if (referring)
          referring.onDelete = pick(ACTIONS.filter((each) => each !== referring.onDelete));
        return referring && { kind, table, column: referring };
      case 'add index':
        if (table.isIndexed) return undefined;
        table.isIndexed = true;
        return { kind, table };
      case 'rename table': {
        if (table.hasTextKey) return undefined;
        const from = table.name;
        table.name = `renamed${count++}`;
        for (const column of model.flatMap(({ columns }) => columns)) {
          if (column.parent === from) column.parent = table.name;
        }
        return { kind, table, from };
      }
    }
  }

  function editOf(kind, { name }) {
    const detach = model.flatMap((table) =>
      table.columns
        .filter(({ parent }) => parent === name)
        .map((column) => `update ${table.name} set ${column.name} = null`),
    );
    return { kind, statements: EDITS[kind](name), detach, prefersOff: below(3) === 0 };
  }

  /** Fills every table and reference again, so that each migration has something to lose. */
  function fill() {
    const rows = model.flatMap(({ name }) =>
      IDS.map(
        (id) =>
          `insert into ${name} (id, label) select ${id}, 'Row ${count++}' where ${id} not in (select id from ${name})`,
      ),
    );
    const values = model.flatMap(({ name, columns }) =>
      columns.map((column) => {
        const value = column.parent
          ? `(id + ${below(4)}) % ${2 + below(3)} + 1`
          : `'v${count++} ' || id`;
        return `update ${name} set ${column.name} = ${value}`;
      }),
    );
    const docs = [`delete from doc where id = ${pick(IDS)}`, "update doc set label = 'word' || id"];
    return [...rows, ...values, ...docs, ...reindex].join(';\n');
  }

  const created = Array.from({ length: 4 }, createTable);
  model.push({ name: 'doc', columns: [text(), text()], isIndexed: false, hasTextKey: true });
  created.push({ kind: 'create table', table: model.at(-1) });
  const first = { kind: 'objects', statements: HAND_WRITTEN, detach: [] };
  const steps = [{ before: [], after: model, changes: created, edit: first, rows: fill() }];
  while (steps.length <= STEPS) {
    const before = model;
    model = structuredClone(before);
    // One change for each table, since generators ask whether a dropped and an added column are a rename.
    const changes = [
      ...new Set([pick(parents()), pick(parents()), pick([model[4], pick(model)])]),
    ].flatMap((table) => structuredClone(alter(pick(kinds), table)) ?? []);
    if (changes.length === 0) continue;
    const edit =
      below(2) === 0 ? editOf(pick(Object.keys(EDITS)), pick(model.slice(0, 3))) : undefined;
    steps.push({ before, after: model, changes, edit, rows: fill() });
  }
  return steps.map((step) => ({ ...step, reindex, vacuums: below(4) === 0 }));
}

/** The changes that every tool can make. */
export const COMMON_KINDS = [
  'create table',
  'add column',
  'add reference',
  'drop column',
  'change column',
  'change column',
  'add index',
];
