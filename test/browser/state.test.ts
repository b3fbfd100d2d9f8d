import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, defineMigrations, sqlMigration } from '../../dist/index.js';
import { Program, quorateInProcess } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { CHROMIUM, DESK, PHONE } from './browser.ts';
import { type StageNode, startNode } from './stage.ts';
import { Tab } from './tab.ts';

/* The dashboard shows the true state of databases, migrations and members, also when something has failed. */

type Database = ReturnType<typeof connect>;

const ACCOUNT = sqlMigration('0001_account', 'create table account (mail text)');
const UNIQUE_MAIL = sqlMigration('0002_unique', 'create unique index mail on account (mail)', {
  kind: 'breaking',
});
const ITEM = sqlMigration('0001_item', 'create table item (photo blob)');

const root = directoryForFile('state');
const nodes: StageNode[] = [];
const opened: Database[] = [];
let shop: Database;
let accounts: Database;
let tab: Tab;
let page: Page;

function deploy(database: string, release: string, entries: (typeof ITEM)[]): Database {
  const servers = nodes.map(({ address }) => address);
  const schema = { migrations: defineMigrations({ entries }), release };
  const instance = connect({ servers, database, schema, log: () => undefined });
  opened.push(instance);
  return instance;
}

const visit = (hash: string): Promise<unknown> => page.goto(`${nodes[0].url}/dashboard/${hash}`);
const link = (name: string): Locator => page.getByRole('link', { name, exact: true });
const textOfPage = (): Promise<string> => page.locator('main').innerText();

/** Answers the question that `act` raises, and returns it. */
async function answer(reply: 'accept' | 'dismiss', act: () => Promise<void>): Promise<string> {
  const asked = page.waitForEvent('dialog').then(async (dialog) => {
    await dialog[reply]();
    return dialog.message();
  });
  const [question] = await Promise.all([asked, act()]);
  return question;
}

describe.skipIf(CHROMIUM === undefined)('the state of a cluster', () => {
  beforeAll(async () => {
    const tokenFile = join(root, 'tokens');
    writeFileSync(tokenFile, 'secret\n');
    const options = ['--http-token-file', tokenFile, '--http-dashboard', 'write'];
    for (const name of ['first', 'second', 'third']) {
      const joining = nodes.length === 0 ? [] : ['--join', nodes[0].address];
      nodes.push(await startNode(join(root, name), [...options, ...joining]));
    }
    shop = deploy('shop', '2.0', [ITEM]);
    accounts = deploy('accounts', '1.4', [ACCOUNT]);
    await Promise.all([shop.schema?.ready(), accounts.schema?.ready()]);
    await shop.execute('insert into item values (zeroblob(3000000))');
    await accounts.execute("insert into account values ('ada'), ('ada')");
    tab = await Tab.launch(root);
    page = tab.page;
    await visit('');
    // Unlike one from the token file, a stored token has to be looked up in the cluster.
    await tab.signIn(await shop.cluster.tokens.add('operator', { databases: '*' }));
    await page.getByRole('heading', { name: 'Healthy' }).waitFor();
  });

  afterAll(async () => {
    await tab?.close();
    await Promise.all(opened.map((database) => database.close()));
    await Program.killAll();
  });

  test('the databases are listed with their sizes, the largest first', async () => {
    await tab.open('Data');
    await page.getByRole('row', { name: /^shop 2\.9 MiB/ }).waitFor();
    expect(await page.locator('tbody a').allTextContents()).toEqual([
      'shop',
      'accounts',
      '_quorate-tokens',
    ]);
    await tab.keep('databases');
    await page.getByRole('searchbox').fill('ACC');
    await expect.poll(() => page.locator('tbody a').allTextContents()).toEqual(['accounts']);
    await link('accounts').click();
    await link('account').waitFor();
  });

  test('the list of databases and the sign-out fit on a phone', async () => {
    await tab.open('Data');
    await page.setViewportSize(PHONE);
    await link('shop').waitFor();
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(PHONE.width);
    await tab.keep('databases-phone');
    await page.setViewportSize(DESK);
  });

  test.each(['data', 'migrations', 'sql'])(
    'a missing database does not look empty: %s',
    async (view) => {
      await visit('#/cluster');
      await page.getByRole('heading', { name: 'Healthy' }).waitFor();
      await visit(`#/${view}?database=shpo`);
      await page.getByText('There is no database named shpo').waitFor();
      expect(await textOfPage()).not.toMatch(/0 tables|No application/);
      await tab.keep(`${view}-missing`);
    },
  );

  test('a failed migration is shown as quorate migrate status shows it', async () => {
    const failing = deploy('accounts', '1.5', [ACCOUNT, UNIQUE_MAIL]);
    await visit('#/migrations?database=accounts');
    const target = ['-s', nodes[0].address, '-d', 'accounts'];
    const failure = page.getByRole('alert').filter({ hasText: 'UNIQUE constraint failed' });
    /** Waits for a failure on the page, and returns the command's output, which must have the same lines. */
    const compare = async (text: string): Promise<string> => {
      await failure.getByText(text).waitFor();
      const { stdout } = await quorateInProcess(['migrate', 'status', ...target]);
      for (const line of await failure.locator('p, pre').allTextContents())
        expect(stdout).toContain(line);
      return stdout;
    };
    const printed = await compare('the migration would fail');
    await tab.keep('dry-run-failed');
    const place = `process ${process.pid} on ${hostname()}`;
    for (const [release, state] of [
      ['1.4', 'can serve'],
      ['1.5', 'waiting for 0002_unique'],
    ]) {
      await page.getByRole('row', { name: `${place} ${release} now ${state}` }).waitFor();
      expect(printed.replaceAll(/[ │]+/g, ' ')).toContain(`${release} now ${state} ${place}`);
    }
    await accounts.close();
    await compare('failed and will be retried');
    await tab.keep('migration-failed');
    await failing.close();
    await compare('0002_unique FAILED and is not applied');
  });

  test('a running migration shows its phases, and cancelling it warns of the hold', async () => {
    const gate = sqlMigration('0001_gate', 'create table gate (x); insert into gate values (1)');
    const endless = sqlMigration(
      '0002_endless',
      'create table half as with recursive n(i) as (select 1 union all select i + 1 from n, gate) select count(*) from n',
      { kind: 'expand', stallMs: 600_000 },
    );
    await deploy('busy', '1', [gate]).schema?.ready();
    deploy('busy', '2', [gate, endless]);
    const expectPhase = async (phase: string): Promise<void> => {
      await visit('#/migrations?database=busy');
      const line = new RegExp(`^0002_endless: ${phase} for \\d+ s: statement 1 of 1$`);
      await page.getByText(line).waitFor();
      expect(await textOfPage()).not.toMatch(/failed|is waiting/);
      await tab.keep(`migration-${phase}`);
      await tab.open('Activity');
      await page
        .getByRole('row', { name: `0002_endless busy ${phase} statement 1 of 1` })
        .waitFor();
      await page.getByRole('row', { name: `(migration 0002_endless: ${phase})` }).waitFor();
      await tab.keep(`activity-${phase}`);
    };
    const cancel = (): Promise<string> => answer('accept', () => tab.button('Cancel').click());

    await expectPhase('dry run');
    const target = ['-s', nodes[0].address, '-d', 'busy'];
    await quorateInProcess(['migrate', 'skip-dry-run', '0002_endless', ...target]);
    expect(await cancel()).not.toContain('on hold');
    await page.getByRole('row', { name: '(migration 0002_endless: applying)' }).waitFor();
    await expectPhase('applying');
    expect(await cancel()).toContain('That puts the migrations of busy on hold');
    await page.getByText(/^Cancelled .* on hold/).waitFor();
    await visit('#/migrations?database=busy');
    await page.getByText('an operator has put all migrations on hold').waitFor();
  });

  test('an answer is never shown under the name of another database', async () => {
    await visit('#/migrations?database=accounts');
    await page.getByRole('cell', { name: '0001_account' }).waitFor();
    await page.route('**/api/migrations', () => undefined);
    await link('shop').click();
    await page.locator('[aria-current]', { hasText: 'shop' }).waitFor();
    expect(await textOfPage()).not.toContain('0001_account');
    await page.unrouteAll();
  });

  test('the editor says if it could not be loaded', async () => {
    await page.route('**/editor.js', (route) => route.abort());
    await page.reload();
    await tab.open('SQL');
    await page.getByRole('alert').getByText('The editor could not be loaded').waitFor();
    await page.unrouteAll();
  });

  test('no key changes a role or the leader without a question', async () => {
    const changes: string[] = [];
    page.on('request', (sent) => /api\/(assign|transfer)/.test(sent.url()) && changes.push('sent'));
    await tab.open('Cluster');
    await page.locator('.member.leader').click();
    const controls = await page.locator('.actions :is(button, select):enabled').all();
    expect(controls.length).toBeGreaterThan(0);
    for (const control of controls) {
      for (const key of ['ArrowDown', 'ArrowUp', 's']) await control.press(key);
      expect(changes).toEqual([]);
      expect(await answer('dismiss', () => control.press('Enter'))).toContain('another leader');
    }
    await page.locator('.member', { hasText: 'Voter' }).first().click();
    await answer('dismiss', () => tab.button('Make leader').press('Space'));
    expect(changes).toEqual([]);
  });

  test('a voter that is made a spare comes with the reason why it is a voter again', async () => {
    await visit('#/data');
    await tab.open('Cluster');
    const member = page.locator('.member', { hasText: nodes[2].address });
    await member.click();
    const undone = 'undo this within seconds';
    expect(await answer('accept', () => tab.button('Make spare').click())).toContain(undone);
    const outcome = page.locator('.actions').getByRole('status');
    await outcome.getByText('was made a spare').waitFor();
    expect(await outcome.textContent()).toContain('--roles manual');
    const roles = async (): Promise<string[]> =>
      (await shop.cluster.members()).map(({ role }) => role);
    await expect.poll(roles).toEqual(['voter', 'voter', 'voter']);
    await member.getByText('Voter').waitFor();
    await tab.keep('role-undone');
  });

  describe('without a majority', () => {
    beforeAll(async () => {
      // Their closing would otherwise wait for a leader.
      await Promise.all(opened.map((database) => database.close()));
      await Promise.all(nodes.slice(1).map(({ program }) => program.stop('SIGKILL')));
      await visit('#/cluster');
      await page.getByRole('heading', { name: 'Outage' }).waitFor();
    });

    test('Activity stops loading, and says why', async () => {
      await tab.open('Activity');
      await page.getByRole('alert').getByText('no majority').waitFor();
      await page.getByText('Recent events').waitFor();
      expect(await textOfPage()).not.toContain('Loading');
      await tab.keep('no-majority-activity');
    });

    test('Migrations shows the local data of the chosen database, and says so', async () => {
      await tab.open('Migrations');
      await link('accounts').click();
      await page.getByRole('cell', { name: '0001_account' }).waitFor();
      await link('shop').click();
      await page.getByRole('cell', { name: '0001_item' }).waitFor();
      expect(await textOfPage()).toContain('read from local data');
      expect(await textOfPage()).not.toContain('0001_account');
      await tab.keep('no-majority-migrations');
    });

    test('local data answers the query that waits, and stays chosen for every later one', async () => {
      const localData = page.getByLabel('local data');
      const openTable = async (database: string, table: string): Promise<void> => {
        await tab.open('Data');
        await link(database).click();
        await link(table).click();
      };
      const expectLocal = async (column: string): Promise<void> => {
        expect(await localData.isChecked()).toBe(true);
        await page.getByRole('columnheader', { name: column, exact: true }).waitFor();
      };
      await openTable('shop', 'item');
      await page.getByText('Running for').waitFor();
      await localData.check();
      await expectLocal('photo');
      await openTable('accounts', 'account');
      await expectLocal('mail');
      await page.getByRole('combobox', { name: 'Database' }).selectOption('shop');
      await page.getByRole('textbox', { name: 'SQL' }).getByText('sqlite_schema').waitFor();
      await tab.button('Run').click();
      await expectLocal('type');
      await page.reload();
      await tab.button('Run').click();
      await expectLocal('type');
      await visit('#/cluster');
      await page.getByRole('heading', { name: 'Outage' }).waitFor();
      await visit('#/sql?database=shop&sql=SELECT 1 AS linked');
      await page.getByText('This SQL came from a link').waitFor();
      await tab.button('Run').click();
      await expectLocal('linked');
      await localData.uncheck();
      await page.reload();
      expect(await localData.isChecked()).toBe(false);
    });
  });
});
