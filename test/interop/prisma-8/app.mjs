// An application of Prisma 8, which creates and alters its tables, and prints what each call gives. Argument: its file.
import { readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { defineConfig } from '@prisma/orm-sqlite/config';
import { createSqliteControlClient } from '@prisma/orm-sqlite/control';
import sqlite from '@prisma/orm-sqlite/runtime';
import { executeContractEmit } from '@prisma/orm-toolchain/cli/control-api';

const [path] = process.argv.slice(2);
const models = readFileSync('contract.prisma', 'utf8');

/** Does what `prisma contract emit` and `prisma db init` or `db update` do, whose package takes a gigabyte. */
async function deploy(source, command) {
  const projectDir = process.cwd();
  writeFileSync('deployed.prisma', source);
  const config = defineConfig({ contract: `${projectDir}/deployed.prisma`, output: projectDir });
  await executeContractEmit({ config, projectDir });
  const contract = JSON.parse(readFileSync('contract.json', 'utf8'));
  const control = createSqliteControlClient();
  const result = await control[command]({
    contract,
    mode: 'apply',
    connection: path,
    migrationsDir: 'migrations',
  });
  if (!result.ok) throw new Error(JSON.stringify(result.failure));
  await control.close();
  return sqlite({ contractJson: contract, path });
}

async function show(call) {
  try {
    console.log(JSON.stringify(await call));
  } catch (error) {
    console.log('failed:', error.message, error.sqlState);
  }
}

const first = await deploy(models, 'dbInit');
const { Author, Note } = first.orm;
await show(Author.create({ name: 'Ada' }));
await show(Author.create({ name: 'Ada' }));
await show(Note.create({ text: 'orphan', authorId: 9 }));
await show(Note.create({ text: 'first', score: 1.5, due: new Date(0), authorId: 1 }));
await show(Note.where({ id: 1 }).update({ score: 2 }));
for (const name of ['Grace', 'Ada']) {
  await show(
    first.transaction(async ({ orm }) => {
      await orm.Note.create({ text: `with ${name}`, authorId: 1 });
      return await orm.Author.create({ name });
    }),
  );
}
await first.close();

// Making a column optional rebuilds the table to which the notes refer.
const second = await deploy(models.replace('String @unique', 'String? @unique'), 'dbUpdate');
await show(second.orm.Author.create({ name: null }));
await show(second.orm.Author.include('notes').all());
await second.close();
