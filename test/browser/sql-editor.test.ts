import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { connect } from '../../dist/index.js';
import { Program } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { CHROMIUM } from './browser.ts';
import { type StageNode, startNode } from './stage.ts';
import { Tab } from './tab.ts';

/* The SQL editor changes only what was meant, and says what it has changed. */

const ENDLESS =
  'WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT max(n) FROM c';
const INSERT = "INSERT INTO notes (text) VALUES ('new')";

const root = directoryForFile('sql-editor');
const nodes: StageNode[] = [];
let app: ReturnType<typeof connect>;
let shop: ReturnType<typeof connect>;
let tab: Tab;
let page: Page;

const visit = (hash: string): Promise<unknown> => page.goto(`${nodes[0].url}/dashboard/${hash}`);
const choice = (): Locator => page.getByRole('combobox', { name: 'Database' });
const editorText = (): Promise<string> => page.getByRole('textbox', { name: 'SQL' }).innerText();
const headers = (): Promise<string[]> => page.locator('.result > header').allTextContents();
const shows = (text: string): Promise<void> => page.getByText(text).first().waitFor();

async function count(database: typeof app, table = 'notes'): Promise<number> {
  const [{ n }] = await database.query<{ n: number }>(`SELECT count(*) AS n FROM ${table}`);
  return n;
}

async function run(sql: string, button = 'Run'): Promise<void> {
  await tab.type(sql);
  await tab.button(button).click();
}

async function openTable(database: string, table: string): Promise<void> {
  await tab.open('Data');
  await page.getByRole('link', { name: database, exact: true }).click();
  await page.locator(`a[href*="database=${database}&"]`, { hasText: table }).first().click();
  await page.getByRole('cell', { name: 'first' }).waitFor();
}

/** Opens the editor for `app` as in a new tab. */
async function signIn(token: string): Promise<void> {
  await visit('#/cluster');
  await page.evaluate('sessionStorage.clear()');
  await page.reload();
  await tab.signIn(token);
  await tab.open('SQL');
  await page.getByRole('textbox', { name: 'SQL' }).waitFor();
}

async function keepInBothThemes(name: string): Promise<void> {
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    await tab.keep(`${name}-${colorScheme}`);
  }
}

describe.skipIf(CHROMIUM === undefined)('the SQL editor', () => {
  beforeAll(async () => {
    const tokens = join(root, 'tokens');
    writeFileSync(tokens, 'secret\n');
    const options = ['--http-dashboard', 'write', '--http-token-file', tokens];
    for (const name of ['a', 'b', 'c']) {
      const joining = nodes.length === 0 ? [] : ['--join', nodes[0].address];
      nodes.push(await startNode(join(root, name), [...options, ...joining]));
    }
    const servers = nodes.map(({ address }) => address);
    [app, shop] = ['app', 'shop'].map((database) => connect({ servers, database }));
    tab = await Tab.launch(root);
    page = tab.page;
    page.on('dialog', (dialog) => dialog.accept());
  });

  beforeEach(async () => {
    for (const database of [app, shop]) {
      await database.executeMultiple(`
        CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, text TEXT);
        DELETE FROM notes;
        INSERT INTO notes VALUES (1, 'first')`);
    }
    await page.unrouteAll();
    await signIn('secret');
  });

  afterAll(async () => {
    await tab?.close();
    await Promise.all([app, shop].map((database) => database?.close({ graceMs: 0 })));
    await Program.killAll();
  });

  test('runs in the database that was chosen last, and each result names its own', async () => {
    await openTable('shop', 'notes');
    await choice().selectOption('app');
    await tab.type('DELETE FROM notes');
    expect(await headers()).toEqual([expect.stringMatching(/^shopSELECT/)]);
    await tab.open('Cluster');
    await tab.open('SQL');
    await tab.button('Run').click();
    await shows('1 row changed');
    expect([await count(app), await count(shop)]).toEqual([0, 1]);
    expect(await headers()).toEqual([expect.stringMatching(/^appDELETE.*committed/)]);
    await tab.open('Migrations');
    await page.locator('a[aria-current]', { hasText: 'app' }).waitFor();
  });

  test('follows a link to another database, and leaves the SQL behind', async () => {
    await choice().selectOption('shop');
    await tab.type('DELETE FROM notes');
    await visit('#/sql?database=app');
    await expect.poll(() => choice().inputValue()).toBe('app');
    expect(await editorText()).not.toContain('DELETE');
    await page.goBack();
    await expect.poll(editorText).toBe('DELETE FROM notes');
    expect(await choice().inputValue()).toBe('shop');
    await visit('#/sql?database=shpo');
    await shows('There is no database named shpo');
    await keepInBothThemes('missing-database');
  });

  test('keeps the SQL of each database when another one is chosen', async () => {
    await tab.type('SELECT 1 + 1');
    await choice().selectOption('shop');
    await expect.poll(editorText).toContain('sqlite_schema');
    await tab.type('DELETE FROM notes');
    await choice().selectOption('app');
    await expect.poll(editorText).toBe('SELECT 1 + 1');
    await choice().selectOption('shop');
    await expect.poll(editorText).toBe('DELETE FROM notes');
  });

  test('brings back the SQL that a click on a table has replaced', async () => {
    await tab.type('SELECT 1 + 1');
    await openTable('app', 'notes');
    await page.keyboard.press('Control+Z');
    await expect.poll(editorText).toBe('SELECT 1 + 1');
  });

  test('keeps edited SQL through Reload and Back', async () => {
    await openTable('shop', 'notes');
    await tab.type('SELECT 1 + 1');
    await page.waitForURL(/#\/sql\?database=shop$/);
    await page.reload();
    expect(await editorText()).toBe('SELECT 1 + 1');
    await openTable('shop', 'notes');
    await page.evaluate('history.go(-3)');
    await expect.poll(editorText).toBe('SELECT 1 + 1');
  });

  test('drops no rows of another table, whatever an earlier run has set', async () => {
    await app.executeMultiple(`
      CREATE TABLE parent (id INTEGER PRIMARY KEY);
      CREATE TABLE child (parent REFERENCES parent ON DELETE CASCADE);
      INSERT INTO parent VALUES (1);
      INSERT INTO child VALUES (1)`);
    await run('PRAGMA foreign_keys=OFF');
    await page.locator('.result').waitFor();
    await run('DROP TABLE parent');
    await expect.poll(headers).toEqual([expect.stringMatching(/DROP TABLE.*(rolled back|ms)/)]);
    expect(await count(app, 'child')).toBe(1);
    await shows('put the PRAGMA first');
    await run('PRAGMA foreign_keys=OFF; DROP TABLE parent');
    await shows('committed');
    expect(await count(app, 'child')).toBe(1);
  });

  test('says that a failed transaction was rolled back', async () => {
    await run(`${INSERT}; BEGIN; ${INSERT}; INSERT INTO notes VALUES (1, 'again'); COMMIT`);
    await shows('UNIQUE constraint failed');
    expect(await headers()).toEqual([
      expect.stringContaining('committed1 row changed'),
      expect.not.stringContaining('changed'),
      expect.stringMatching(/rolled back[^a-z]* [mµ]?s$/),
      expect.stringMatching(/rolled back$/),
    ]);
    await shows('1 later statement did not run');
    expect(await count(app)).toBe(2);
    await keepInBothThemes('rolled-back');
  });

  test.each([
    ['Cancel', () => tab.button('Cancel').click()],
    ['a reload', () => page.reload()],
  ])('says what was committed before %s', async (name, interrupt) => {
    await run(`${INSERT}; ${ENDLESS}; DELETE FROM notes`);
    await expect.poll(() => count(app)).toBe(2);
    if (name === 'Cancel') await keepInBothThemes('running');
    await interrupt();
    await shows('cancelled');
    expect(await headers()).toEqual([
      expect.stringMatching(/INSERT.*committed1 row changed/),
      expect.stringContaining('WITH RECURSIVE'),
    ]);
    await shows('1 later statement did not run');
    expect(await count(app)).toBe(2);
  });

  test('goes on with a script while another view is open', async () => {
    const blocker = await app.transaction('write', { idleMs: 60_000 });
    await blocker.execute('UPDATE notes SET text = text');
    await run(`${INSERT}; ${INSERT}`);
    await shows('Running for');
    await page.getByRole('textbox', { name: 'SQL' }).press('Control+Enter');
    await shows('No second run was started');
    await tab.open('Cluster');
    await page.locator('.member').first().waitFor();
    await blocker.rollback();
    await expect.poll(() => count(app)).toBe(3);
    await tab.open('SQL');
    await expect.poll(headers).toEqual(Array(2).fill(expect.stringContaining('committed')));
  });

  test('says what is unknown after a lost answer, until the node tells', async () => {
    await page.route('**/api/sql', (route) => route.fetch().then(() => route.abort()));
    await page.route('**/api/stop-sql', (route) => route.abort());
    await run(INSERT);
    await shows('may or may not have been committed');
    await keepInBothThemes('unknown');
    await page.unroute('**/api/stop-sql');
    await tab.button('Ask the node again').click();
    await shows('1 row changed');
    await run('DELETE FROM notes');
    await shows('2 rows changed');
  });

  test('runs once on a double click or a repeated key, and again a moment later', async () => {
    // The page's clock stands still, so that the second press is early however slow this host is.
    await page.evaluate('Date.now = () => 1e12');
    await tab.type(INSERT);
    await tab.button('Run').dblclick();
    await shows('1 row changed');
    await tab.button('Run').click();
    await shows('it was not repeated');
    await run(`${INSERT} RETURNING 'by key'`, 'Plan');
    await shows('no query plan');
    await page.getByRole('textbox', { name: 'SQL' }).click();
    await page.keyboard.press('Control+Enter');
    await page.keyboard.press('Control+Enter');
    await page.getByRole('cell', { name: 'by key' }).waitFor();
    await page.keyboard.press('Control+Enter');
    await page.getByRole('cell', { name: 'by key' }).waitFor();
    expect(await count(app)).toBe(3);
    await page.evaluate('Date.now = () => 1e12 + 1000');
    await page.keyboard.press('Control+Enter');
    await expect.poll(() => count(app)).toBe(4);
    await page.getByRole('cell', { name: 'by key' }).waitFor();
  });

  test('advises an index only where one can help', async () => {
    await app.execute('CREATE VIRTUAL TABLE words USING fts5 (text)');
    await run(
      `SELECT * FROM words WHERE words MATCH 'a';
       SELECT * FROM notes ORDER BY id LIMIT 1;
       SELECT * FROM notes WHERE text = 'a'`,
      'Plan',
    );
    const plans = page.locator('.result > .plan');
    await plans.nth(2).waitFor();
    const advice = (await plans.allTextContents()).map((text) => /may help|every row/.test(text));
    expect(advice).toEqual([false, false, true]);
    await keepInBothThemes('plans');
  });

  test('tells a read-only token that it is one', async () => {
    await signIn(await app.cluster.tokens.add('reader', { databases: '*', readOnly: true }));
    await run(INSERT);
    const message = await page.getByRole('alert').textContent();
    expect(message).toContain('your token is read-only');
    expect(message).not.toContain('--http-dashboard');
  });

  test('suggests local data without a majority, which a stored token can read', async () => {
    await signIn(await app.cluster.tokens.add('operator', { databases: '*' }));
    await run('SELECT 6 * 7');
    await page.getByRole('cell', { name: '42' }).waitFor();
    await Promise.all(nodes.slice(1).map(({ program }) => program.stop('SIGKILL')));
    await shows('Choose local data');
    await keepInBothThemes('no-leader');
    await page.getByLabel('local data').check();
    await run('SELECT text FROM notes');
    await page.getByRole('cell', { name: 'first' }).waitFor();
    await visit('#/data?database=app');
    await page.getByRole('link', { name: 'notes', exact: true }).waitFor();
    expect(tab.faults.filter((fault) => !fault.includes('Failed to load resource'))).toEqual([]);
  });
});
