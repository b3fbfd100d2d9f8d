import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterReport } from '../../src/dashboard/public.ts';
import { freePort } from '../support/processes/processes.ts';
import { Program, startProgram } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { CHROMIUM, DESK, PHONE } from './browser.ts';
import { Stage } from './stage.ts';
import { SCREENSHOTS, Tab } from './tab.ts';

/* The dashboard of a cluster, in a real browser. */

const root = directoryForFile('browser');
let stage: Stage;
let tab: Tab;
let page: Page;

describe.skipIf(CHROMIUM === undefined)('in a browser', () => {
  beforeAll(async () => {
    [stage, tab] = await Promise.all([
      Stage.open(root, ['--http-dashboard', 'write'], SCREENSHOTS === undefined ? 0 : 9001),
      Tab.launch(root),
    ]);
    page = tab.page;
  });

  afterAll(async () => {
    await tab?.close();
    await stage?.close();
    await Program.killAll();
  });

  test('the cluster is understood at a glance', async () => {
    await page.goto(stage.nodes[0].url);
    await page.getByRole('heading', { name: 'Healthy' }).waitFor();
    expect(await page.locator('.member').count()).toBe(3);
    if (SCREENSHOTS !== undefined) await page.waitForTimeout(15_000);
    await tab.keep('dashboard');
  });

  test('SQL is completed, run, planned and drawn', async () => {
    await tab.open('SQL');
    await page.getByRole('combobox', { name: 'Database' }).selectOption('shop');
    await tab.type('SELECT * FROM custo');
    // Names of tables are offered to whoever types once the page has been told them.
    const isOffered = async (): Promise<boolean> => {
      await page.keyboard.press('Backspace');
      await page.keyboard.type('o');
      const offer = page.getByRole('option', { name: 'customers' });
      return offer.waitFor({ timeout: 2_000 }).then(
        () => true,
        () => false,
      );
    };
    await expect.poll(isOffered).toBe(true);
    await tab.keep('completion');
    await page.keyboard.press('Escape');
    await tab.type('SELECT name, sold FROM sales ORDER BY sold DESC');
    await page.keyboard.press('Control+Enter');
    await page.getByRole('cell', { name: 'Lamp' }).waitFor();
    const alignments = await page.evaluate(
      "[...document.querySelectorAll('.result tr:first-child > *')].map((cell) => getComputedStyle(cell).textAlign)",
    );
    expect(alignments).toEqual(['left', 'right', 'left', 'right']);
    await tab.button('Chart').click();
    await page.locator('.bars').waitFor();
    await tab.keep('sql');
    await tab.button('Plan').click();
    await page.getByText('reads row by row').first().waitFor();
    await tab.keep('plan');
  });

  test('a link that somebody else has made runs nothing', async () => {
    const sql = encodeURIComponent('SELECT 6 * 7');
    await page.goto('about:blank');
    await page.goto(`${stage.nodes[0].url}/dashboard/#/sql?database=shop&sql=${sql}`);
    await page.getByText('press Run').waitFor();
    expect(await page.getByRole('cell').count()).toBe(0);
    await tab.button('Run').click();
    await page.getByRole('cell', { name: '42' }).waitFor();
    await tab.type('SELECT count(*) + 70 FROM notes');
    await tab.button('Run').click();
    await page.getByRole('cell', { name: '72' }).waitFor();
  });

  test('a click on a table shows its rows', async () => {
    await tab.open('Data');
    await page.getByRole('link', { name: 'shop', exact: true }).click();
    await page.getByRole('link', { name: 'notes', exact: true }).click();
    await page.getByText('2 rows').waitFor();
  });

  test('a pragma that changes a setting can be explained', async () => {
    await tab.type('EXPLAIN PRAGMA recursive_triggers = 1');
    await tab.button('Run').click();
    await page.getByRole('cell', { name: 'Halt' }).first().waitFor();
  });

  test('HTML in a value stays text', async () => {
    await tab.type('SELECT text FROM notes WHERE id = 1');
    await tab.button('Run').click();
    await page.getByText('<img src=x').first().waitFor();
    expect(await page.locator('main img').count()).toBe(0);
    expect(await page.title()).toBe('Quorate');
  });

  test('a query without end can be cancelled, and the next one runs', async () => {
    await tab.type(
      'WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT max(n) FROM c',
    );
    await tab.button('Run').click();
    await page.getByText('Running for').waitFor();
    await tab.button('Cancel').click();
    await page.getByText('cancelled').waitFor();
    await tab.type('SELECT 40 + 2');
    await tab.button('Run').click();
    await page.getByRole('cell', { name: '42' }).waitFor();
  });

  test('each view fits on a desktop and on a phone, light and dark', async () => {
    for (const [size, viewport] of [
      ['desk', DESK],
      ['phone', PHONE],
    ] as const) {
      await page.setViewportSize(viewport);
      for (const colorScheme of ['light', 'dark'] as const) {
        await page.emulateMedia({ colorScheme });
        for (const view of ['Cluster', 'Data', 'SQL', 'Migrations', 'Activity']) {
          await tab.open(view);
          if (view === 'Data') {
            await page.getByRole('link', { name: 'shop', exact: true }).click();
            await page.getByRole('cell', { name: '400', exact: true }).waitFor();
          }
          if (view === 'SQL') {
            await page.getByRole('combobox', { name: 'Database' }).selectOption('shop');
            await tab.type('SELECT * FROM orders LIMIT 100');
            await tab.button('Run').click();
            await page.getByText('100 rows').waitFor();
          }
          if (view === 'Migrations') {
            await page.getByRole('link', { name: 'accounts', exact: true }).click();
            await page.getByText('0003_no_name').first().waitFor();
          }
          if (view === 'Activity') await page.getByText('Statements by total time').waitFor();
          const width = Number(await page.evaluate('document.documentElement.scrollWidth'));
          expect(width, `${view}, ${size}`).toBeLessThanOrEqual(viewport.width);
          await tab.keep(`${view}-${size}-${colorScheme}`);
        }
      }
    }
    await page.setViewportSize(DESK);
    await page.emulateMedia({ colorScheme: 'light' });
  });

  test('a forgotten transaction is found and cancelled', async () => {
    const forgotten = await stage.database.transaction('write', { idleMs: 60_000 });
    await forgotten.execute("insert into notes (text) values ('a secret')");
    await tab.open('Cluster');
    await page.getByRole('link', { name: 'Show the transaction' }).click();
    await page.getByText('WRITES TO shop ARE BLOCKED').waitFor();
    const row = page.getByRole('row', { name: /holds the lock.*into notes/ });
    await row.waitFor();
    expect(await page.content()).not.toContain('a secret');
    await tab.keep('forgotten-transaction');
    const { x = 0, width = Number.POSITIVE_INFINITY } = (await row.boundingBox()) ?? {};
    expect(x + width, 'the button is in view').toBeLessThan(DESK.width);
    page.once('dialog', (dialog) => dialog.accept());
    await row.getByRole('button', { name: 'Cancel' }).click();
    await page.getByText(/^Cancelled /).waitFor();
    await expect(forgotten.commit()).rejects.toMatchObject({ outcome: 'rolled-back' });
  });

  test('the table of members fits 1280 px with long addresses, keys and large numbers', async () => {
    await page.route('**/api/cluster', async (route) => {
      const report: ClusterReport = await (await route.fetch()).json();
      const members = report.members.map((member, at) => ({
        ...member,
        address: `quorate-${at}.quorate.production.svc.cluster.local:9001`,
        applied: 1_798_000_000_000,
        term: 12_345,
        clockMs: -130_000,
        profile: member.profile && {
          ...member.profile,
          encryptionKeyId: '0123456789abcdef',
          certificateEndsAt: Date.UTC(2036, 11, 24),
          dataBytes: 234e9,
          dataBytesInMemory: 987e6,
        },
      }));
      await route.fulfill({ json: { ...report, members } });
    });
    await tab.open('Cluster');
    await page.getByRole('cell', { name: 'key 0123456789abcdef' }).first().waitFor();
    const hidden =
      "(({ scrollWidth: all, clientWidth: shown }) => all - shown)(document.querySelector('.members'))";
    expect(await page.evaluate(hidden)).toBe(0);
    await page.locator('.members').scrollIntoViewIfNeeded();
    await tab.keep('members');
    await page.unrouteAll({ behavior: 'wait' });
    await page.locator('.member', { hasText: stage.nodes[0].address }).waitFor();
  });

  test('a click makes another member the leader', async () => {
    await tab.open('Cluster');
    const next = page.locator('.member', { hasText: 'Voter' }).first();
    const address = (await next.locator('.address').textContent()) ?? '';
    await next.click();
    page.once('dialog', (dialog) => dialog.accept());
    await tab.button('Make leader').click();
    await page.locator('.member.leader', { hasText: address }).waitFor();
  });

  test('a member that hangs is named until it responds again', async () => {
    const leader = await stage.leader();
    const frozen = stage.nodes.find((node) => node !== leader && !page.url().startsWith(node.url));
    frozen?.program.signal('SIGSTOP');
    await page.locator('.member.bad', { hasText: frozen?.address ?? '' }).waitFor();
    frozen?.program.signal('SIGCONT');
    await page.getByRole('heading', { name: 'Healthy' }).waitFor();
  });

  test('a failover is seen as it happens', async () => {
    const leader = await stage.leader();
    const witness = stage.nodes.find((node) => node !== leader);
    await page.goto(witness?.url ?? '');
    await page.getByRole('heading', { name: 'Healthy' }).waitFor();
    await leader.program.stop('SIGKILL');
    await page.getByText('Needs attention').waitFor();
    await page.locator('.member.bad', { hasText: leader.address }).waitFor();
    await page.locator('.member.leader').waitFor();
    expect(await page.locator('.member.leader .address').textContent()).not.toBe(leader.address);
    await page.getByText('restart the node').waitFor();
    // The captions of the charts keep the last values of the failed member for 10 s.
    if (SCREENSHOTS !== undefined) await page.waitForTimeout(12_000);
    await tab.keep('failover');
  });

  test('nothing has failed on the page', () => {
    expect(tab.faults).toEqual([]);
  });

  test('every view tells one failed member from an outage', async () => {
    const expectEverywhere = async (kind: string, title: string): Promise<void> => {
      for (const view of ['Data', 'SQL', 'Migrations', 'Activity', 'Cluster']) {
        await tab.open(view);
        await page.locator(`.${kind}[role=status]`, { hasText: title }).waitFor();
        await tab.keep(`${view}-${kind}`);
      }
    };
    await expectEverywhere('degraded', 'Needs attention');
    const others = stage.nodes.filter(({ url }) => !page.url().startsWith(url));
    await Promise.all(others.map(({ program }) => program.stop('SIGKILL')));
    await expectEverywhere('outage', 'NO MAJORITY');
  });

  test('the page says when its own node has ended, and keeps the last known state', async () => {
    const own = stage.nodes.find(({ url }) => page.url().startsWith(url));
    await own?.program.stop('SIGKILL');
    await page.getByText('the data below is out of date').waitFor();
    expect(await page.locator('.member').count()).toBe(3);
    await tab.keep('alone');
  });

  test('a port with tokens asks for one', async () => {
    const tokens = join(root, 'tokens');
    writeFileSync(tokens, 'secret\n');
    const http = `127.0.0.1:${await freePort()}`;
    await startProgram(join(root, 'guarded'), ['--http', http, '--http-token-file', tokens]);
    await page.goto(`http://${http}`);
    for (const token of ['wrong', 'secret']) {
      await tab.signIn(token);
      if (token === 'wrong') await page.getByText('the access token is invalid').waitFor();
    }
    await page.getByRole('heading', { name: 'Healthy' }).waitFor();
  });
});
