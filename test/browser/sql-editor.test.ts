import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page, Route } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { connect } from '../../dist/index.js';
import { Program, quorate } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { CHROMIUM, DESK, PHONE } from './browser.ts';
import { type StageNode, startNode } from './stage.ts';
import { Tab } from './tab.ts';

/* The SQL editor changes only what was meant, and says what it has changed. */

const ENDLESS =
  'WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT max(n) FROM c';
const INSERT = "INSERT INTO notes (text) VALUES ('new')";
const STOPS_HALFWAY = `${INSERT}; INSERT INTO notes VALUES (1, 'again'); DELETE FROM notes`;
const NUMBERS = 'WITH RECURSIVE c (n) AS (SELECT 2 UNION ALL SELECT n + 1 FROM c LIMIT 5000)';

const root = directoryForFile('sql-editor');
const nodes: StageNode[] = [];
let app: ReturnType<typeof connect>;
let shop: ReturnType<typeof connect>;
let tab: Tab;
let page: Page;
/** The user's reply to the browser's questions, and the kinds of question that it has asked. */
let reply: 'accept' | 'dismiss';
let dialogs: string[];

const visit = (hash: string): Promise<unknown> => page.goto(`${nodes[0].url}/dashboard/${hash}`);
const choice = (): Locator => page.getByRole('combobox', { name: 'Database' });
const editorText = (): Promise<string> => page.getByRole('textbox', { name: 'SQL' }).innerText();
const headers = (): Promise<string[]> => page.locator('main .result > header').allTextContents();
/** Waits for a text in the view. The notices of unseen reports are above it. */
const shows = (text: string, where = page): Promise<void> =>
  where.locator('main').getByText(text).first().waitFor();
const notices = (): Locator => page.getByRole('region', { name: 'Unseen report' });

async function count(database: typeof app, table = 'notes'): Promise<number> {
  const [{ n }] = await database.query<{ n: number }>(`SELECT count(*) AS n FROM ${table}`);
  return n;
}

async function run(sql: string, button = 'Run'): Promise<void> {
  await tab.type(sql);
  await tab.button(button).click();
}

/** Replaces the SQL in the editor as the clipboard does. Typing megabytes would take long. */
async function paste(sql: string): Promise<void> {
  const textbox = page.getByRole('textbox', { name: 'SQL' });
  await textbox.press('Control+A');
  await page.evaluate(`{
    const clipboardData = new DataTransfer();
    clipboardData.setData('text/plain', ${JSON.stringify(sql)});
    const { activeElement } = document.activeElement.shadowRoot;
    activeElement.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true }));
  }`);
}

async function openTable(database: string, table: string): Promise<void> {
  await tab.open('Data');
  await page.getByRole('link', { name: database, exact: true }).click();
  await page.locator(`a[href*="database=${database}&"]`, { hasText: table }).first().click();
  await page.getByRole('cell', { name: 'first' }).waitFor();
}

/** Runs SQL, but lets it reach the node only when the user has left. */
async function runUnseen(sql: string, leave: () => Promise<unknown>): Promise<void> {
  const left = Promise.withResolvers<void>();
  await page.route('**/api/sql', (route) => left.promise.then(() => route.fallback()), {
    times: 1,
  });
  await run(sql);
  await shows('Running for');
  await leave();
  left.resolve();
}

async function goToData(): Promise<void> {
  await tab.open('Data');
  await page.getByRole('link', { name: 'app', exact: true }).waitFor();
}

/** Starts a script that commits one row, and then runs until it is stopped. */
async function startEndlessScript(): Promise<void> {
  await run(`${INSERT}; ${ENDLESS}; DELETE FROM notes`);
  await expect.poll(() => count(app)).toBe(2);
}

/** A headless browser shows all of its tabs. */
async function setHidden(isHidden: boolean): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'))`);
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
    page.on('dialog', (dialog) => {
      dialogs.push(dialog.type());
      void dialog[reply]();
    });
  });

  beforeEach(async () => {
    for (const database of [app, shop]) {
      await database.executeMultiple(`
        CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, text TEXT);
        DELETE FROM notes;
        INSERT INTO notes VALUES (1, 'first')`);
    }
    await page.unrouteAll();
    reply = 'accept';
    dialogs = [];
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

  test('brings no SQL of another database back with Undo', async () => {
    await tab.type('DELETE FROM notes');
    // Moving the cursor ends a step of the undo history.
    await page.keyboard.press('Home');
    await tab.type('SELECT 1 + 1');
    await choice().selectOption('shop');
    await expect.poll(editorText).toContain('sqlite_schema');
    const draft = await editorText();
    for (const key of ['Control+Z', 'Control+Z', 'Control+Y']) {
      await page.getByRole('textbox', { name: 'SQL' }).press(key);
      expect(await editorText()).toBe(draft);
    }
  });

  test('takes neither the selection nor table names to another database', async () => {
    const suggestions = (): Promise<string[]> =>
      page.getByRole('listbox').getByRole('option').allTextContents();
    const suggest = async (): Promise<string[]> => {
      await page.keyboard.press('Control+Space');
      return await suggestions();
    };
    await tab.type('SELECT * FROM not');
    await expect.poll(suggest).toContain('notes');
    await page.route('**/api/tables', (route) => route.abort());
    await choice().selectOption('shop');
    await expect.poll(editorText).toContain('sqlite_schema');
    await tab.type('SELECT * FROM not');
    await expect.poll(suggest).not.toEqual([]);
    expect(await suggestions()).not.toContain('notes');

    await page.keyboard.press('Shift+ArrowLeft');
    await Promise.all([page.waitForRequest('**/api/tables'), choice().selectOption('app')]);
    await tab.button('Run').click();
    await expect.poll(headers).toEqual(['appSELECT * FROM not']);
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
    await startEndlessScript();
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

  test('keeps a notice of an unseen report, whatever runs next, until it is dismissed', async () => {
    const expectReport = async (): Promise<void> => {
      await notices().getByText('UNIQUE constraint failed').waitFor();
      expect(await notices().locator('li').allTextContents()).toEqual([
        expect.stringMatching(/^appINSERT.*committed1 row changed/),
        expect.stringMatching(/^appINSERT.*rolled back$/),
      ]);
      expect(await notices().textContent()).toContain('1 later statement did not run');
    };
    await runUnseen(STOPS_HALFWAY, goToData);
    await expectReport();
    await openTable('app', 'notes');
    await expectReport();
    await keepInBothThemes('unseen');
    await page.reload();
    await expectReport();
    await runUnseen(`${INSERT} RETURNING id`, goToData);
    await notices().nth(1).getByText('1 row changed').waitFor();
    await page.setViewportSize(PHONE);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(PHONE.width);
    await tab.keep('unseen-phone');
    await page.setViewportSize(DESK);
    await notices().nth(1).getByRole('button', { name: 'Dismiss' }).click();
    await expect.poll(() => notices().count()).toBe(1);
    await expectReport();
    await tab.button('Dismiss').click();
    await page.reload();
    await goToData();
    expect(await notices().count()).toBe(0);
  });

  test('drops the notice of a report once the editor has shown it', async () => {
    await runUnseen(STOPS_HALFWAY, goToData);
    await notices().waitFor();
    await tab.open('SQL');
    await notices().waitFor({ state: 'detached' });
    await shows('UNIQUE constraint failed');
    await openTable('app', 'notes');
    expect(await notices().count()).toBe(0);
  });

  test('counts a report in a background tab as unseen', async () => {
    await runUnseen(STOPS_HALFWAY, () => setHidden(true));
    await notices().waitFor();
    dialogs = [];
    await page.reload();
    await notices().getByText('UNIQUE constraint failed').waitFor();
    expect(dialogs).toEqual(['beforeunload']);
    await tab.button('Dismiss').click();
    await runUnseen(INSERT, () => setHidden(true));
    await notices().waitFor();
    await setHidden(false);
    await notices().waitFor({ state: 'detached' });
  });

  test('gives notice of what was committed before a reload of another view', async () => {
    await startEndlessScript();
    await goToData();
    await page.reload();
    await notices().getByText('1 row changed').waitFor();
  });

  test('can ask the node again from the notice of an unknown outcome', async () => {
    const loseAnswer = (route: Route): Promise<void> => route.fetch().then(() => route.abort());
    await page.route('**/api/sql', loseAnswer);
    await page.route('**/api/stop-sql', (route) => route.abort());
    await runUnseen(INSERT, goToData);
    await notices().getByText('may or may not have been committed').waitFor();
    await page.unrouteAll();
    await openTable('app', 'notes');
    await keepInBothThemes('unseen-unknown');
    await tab.button('Ask the node again').click();
    await shows('1 row changed');
    await notices().waitFor({ state: 'detached' });
  });

  test.each(['original', 'duplicate'])(
    'goes on with a script in a duplicated tab, until it is cancelled in the %s',
    async (where) => {
      await startEndlessScript();
      // Like a duplicate, a tab that the page opens starts with a copy of its storage.
      const [duplicate] = await Promise.all([
        page.waitForEvent('popup'),
        page.evaluate('void open(location.href)'),
      ]);
      onTestFinished(() => duplicate.close());
      for (const each of [duplicate, page]) await shows('Running for', each);
      await (where === 'original' ? page : duplicate).getByText('Cancel', { exact: true }).click();
      for (const each of [duplicate, page]) {
        await shows('1 row changed', each);
        await shows('1 later statement did not run', each);
      }
      expect(await count(app)).toBe(2);
    },
  );

  test('forgets nothing if the user stays instead of signing out during a script', async () => {
    await startEndlessScript();
    const stored = await page.evaluate('({ ...sessionStorage })');
    reply = 'dismiss';
    dialogs = [];
    await tab.button('Sign out').click();
    await expect.poll(() => dialogs.length).toBe(1);
    expect(await page.evaluate('({ ...sessionStorage })')).toEqual(stored);
    await tab.button('Cancel').click();
    await shows('1 row changed');
  });

  test('asks once, and forgets everything, if the user signs out during a script', async () => {
    await startEndlessScript();
    dialogs = [];
    await tab.button('Sign out').click();
    await page.getByLabel('Token').waitFor();
    expect(dialogs).toHaveLength(1);
    expect(await page.evaluate('sessionStorage.length')).toBe(0);
  });

  test('counts all rows that a write with RETURNING has changed, and advises no second run', async () => {
    const returning = [
      `${NUMBERS} INSERT INTO notes SELECT n, 'new' FROM c RETURNING id`,
      "UPDATE notes SET text = 'changed' WHERE id > 1 RETURNING id",
      'DELETE FROM notes WHERE id > 1 RETURNING id',
    ];
    await run(returning.join(';'));
    await expect
      .poll(headers)
      .toEqual(Array(3).fill(expect.stringContaining('committed5,000 rows changed')));
    expect(await page.locator('.result > .notice').allTextContents()).toEqual(
      Array(3).fill(expect.stringMatching(/first 1000 rows are shown.*whole statement has run/)),
    );
    await tab.keep('returning');
    await run(`BEGIN; ${INSERT} RETURNING id; ROLLBACK`);
    await shows('rolled back');
    expect((await headers())[1]).not.toMatch(/\brows?\b/);
  });

  test('refuses SQL that is too long, and names a way to run it', async () => {
    const sql = `INSERT INTO notes (text) VALUES ${Array(3_000)
      .fill(`('${'x'.repeat(1_000)}')`)
      .join(',\n')};`;
    await paste(sql);
    await tab.button('Run').click();
    const command = ['shell', '-s', nodes[0].address, 'app'];
    await shows('This SQL was not run');
    await shows(`quorate ${command.join(' ')} < FILE`);
    await tab.keep('too-long');
    expect(await headers()).toEqual([]);
    const { code, stderr } = await quorate(command, sql);
    expect(code, stderr).toBe(0);
    expect(await count(app)).toBe(3_001);
  });

  test('keeps SQL and runs it when the storage of the tab is full', async () => {
    await page.evaluate(`
      for (let size = 2 ** 23; size >= 1; size /= 2) {
        try { sessionStorage.setItem(size, 'x'.repeat(size)) } catch {}
      }`);
    await tab.type(INSERT);
    await goToData();
    await tab.open('SQL');
    await expect.poll(editorText).toBe(INSERT);
    await tab.button('Run').click();
    await shows('1 row changed');
  });

  test('knows that SQL has not run if a proxy finds it too large', async () => {
    await page.route('**/api/sql', (route) => route.fulfill({ status: 413, body: '<html>' }));
    await run(INSERT);
    await shows('a proxy has refused the request as too large');
    expect(await headers()).toEqual([`app${INSERT}`]);
    await tab.keep('too-large-for-proxy');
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
