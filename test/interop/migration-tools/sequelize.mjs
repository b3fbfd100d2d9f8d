import { sqlite3 } from 'quorate/sqlite3';
import { DataTypes, Sequelize } from 'sequelize';
import { COMMON_KINDS } from './history.mjs';
import { withPlain } from './plain.mjs';

export const kinds = [...COMMON_KINDS, 'rename table'];

function attributeOf({ isRequired, parent, onDelete, onUpdate }) {
  return parent
    ? { type: DataTypes.INTEGER, references: { model: parent, key: 'id' }, onDelete, onUpdate }
    : { type: DataTypes.TEXT, allowNull: !isRequired, defaultValue: 'none' };
}

function apply(queryInterface, { kind, table, column, from }) {
  switch (kind) {
    case 'create table':
      return queryInterface.createTable(table.name, {
        id: table.hasTextKey
          ? { type: DataTypes.TEXT, primaryKey: true }
          : { type: DataTypes.INTEGER, primaryKey: true, autoIncrement: true },
        label: DataTypes.CITEXT,
        ...Object.fromEntries(table.columns.map((each) => [each.name, attributeOf(each)])),
      });
    case 'add column':
      return queryInterface.addColumn(table.name, column.name, attributeOf(column));
    case 'drop column':
      return queryInterface.removeColumn(table.name, column.name);
    case 'change column':
      return queryInterface.changeColumn(table.name, column.name, attributeOf(column));
    case 'add index':
      return queryInterface.addIndex(table.name, ['label']);
    case 'rename table':
      return queryInterface.renameTable(from, table.name);
  }
}

export async function up({ context }, changes, appended) {
  for (const change of changes) await apply(context, change);
  for (const sql of appended) await context.sequelize.query(sql);
}

/** The calls that Sequelize makes to the package sqlite3, which would have to be compiled. */
function driverOn(db) {
  class Database {
    constructor(_file, _mode, opened) {
      queueMicrotask(() => opened(null));
    }
    serialize(run) {
      run();
    }
    all(sql, ...rest) {
      const done = rest.at(-1);
      try {
        const statement = db.prepare(sql);
        if (statement.reader) done?.call({}, null, statement.all());
        else {
          const result = statement.run();
          done?.call(result, null, []);
        }
      } catch (error) {
        done.call({}, error);
      }
    }
    run = this.all;
  }
  return { Database };
}

function contextOn(dialectModule, foreignKeys) {
  const sequelize = new Sequelize({
    dialect: 'sqlite',
    dialectModule,
    storage: 'quorate',
    foreignKeys,
    logging: false,
  });
  return { context: sequelize.getQueryInterface() };
}

/** Sequelize's migrator, Umzug, only calls `up`, without a transaction. */
export function migrate(file, { generated, appended }, hasKeys) {
  return withPlain(file, hasKeys, (db) =>
    up(contextOn(driverOn(db), hasKeys), generated, appended),
  );
}

export const handle = (tx) => contextOn(sqlite3({ database: tx }));
