import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { launch } from 'puppeteer-core';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../dist/index.js';
import { Program } from '../support/processes/program.ts';
import { directoryForTest } from '../support/temporary-directory.ts';
import { DESK } from './browser.ts';
import { startNode } from './stage.ts';
import { SCREENSHOTS } from './tab.ts';

/* Playwright needs its own build of Firefox. Puppeteer drives the system's, over WebDriver BiDi. */

const PLACES = [process.env.FIREFOX ?? '', '/usr/bin/firefox-esr', '/usr/bin/firefox'];
const FIREFOX = PLACES.find((path) => path !== '' && existsSync(path));

/** Puppeteer's profile turns off updates and telemetry. With these, Firefox also looks up no name and uses no proxy. */
const ALONE = {
  'network.dns.disabled': true,
  'network.trr.mode': 5,
  'network.proxy.type': 0,
  'network.captive-portal-service.enabled': false,
  'dom.push.connection.enabled': false,
  'app.normandy.enabled': false,
  'app.shield.optoutstudies.enabled': false,
  'nimbus.rollouts.enabled': false,
};

async function startShop(root: string): Promise<string> {
  const tokens = join(root, 'tokens');
  writeFileSync(tokens, 'secret\n');
  const { address, url } = await startNode(join(root, 'node'), ['--http-token-file', tokens]);
  const database = connect({ servers: [address], database: 'shop' });
  await database.executeMultiple(`
    CREATE TABLE sales (day TEXT, total REAL, receipt BLOB);
    INSERT INTO sales VALUES ('2026-01-01', 0.04, zeroblob(100)), ('2026-01-02', 19.99, NULL)`);
  await database.close();
  return url;
}

/** The time includes the start of the node and of the browser. */
const OPTIONS = { skip: FIREFOX === undefined, timeout: 120_000 };

test('every screen works in Firefox', OPTIONS, async () => {
  const root = directoryForTest('firefox');
  onTestFinished(() => Program.killAll());
  const url = await startShop(root);
  const browser = await launch({
    ...(FIREFOX === undefined ? {} : { executablePath: FIREFOX }),
    browser: 'firefox',
    userDataDir: join(root, 'profile'),
    extraPrefsFirefox: ALONE,
    defaultViewport: DESK,
  });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const faults: string[] = [];
  page.on('pageerror', (error) => faults.push(String(error)));

  const click = (selector: string): Promise<void> => page.locator(selector).click();
  const open = (view: string): Promise<void> => click(`nav[aria-label=Views] ::-p-text(${view})`);
  const see = async (name: string, selector: string): Promise<void> => {
    await page.waitForSelector(selector, { visible: true });
    if (SCREENSHOTS === undefined) return;
    mkdirSync(SCREENSHOTS, { recursive: true });
    await page.screenshot({ path: join(SCREENSHOTS, `firefox-${name}.png`) });
  };

  await page.goto(url);
  await page.locator('input[type=password]').fill('secret');
  await Promise.all([page.waitForNavigation(), page.keyboard.press('Enter')]);
  await see('cluster', 'main:has(.charts canvas) ::-p-text(Healthy)');
  await open('Migrations');
  await see('migrations', '::-p-text(No application has registered migrations)');
  await open('Activity');
  await see('activity', '::-p-text(Statements by total time)');
  await open('Data');
  await click('td a::-p-text(shop)');
  await see('data', 'a::-p-text(sales)');

  await click('a::-p-text(sales)');
  await click('[title="Expand this value"]');
  await see('value', 'dialog ::-p-text(the whole value has 100 bytes)');
  await click('dialog button');

  await click('.editor >>> .cm-content');
  await page.keyboard.down('Control');
  await page.keyboard.press('a');
  await page.keyboard.up('Control');
  await page.keyboard.type('SELECT day, total * 2 AS doubled FROM sales ');
  await click('button.primary');
  await see('table', 'td::-p-text(0.08)');
  await click('button::-p-text(Chart)');
  await see('chart', '.result canvas');
  const caption = "[...document.querySelectorAll('figcaption b')].map((each) => each.innerText)";
  expect(await page.evaluate(caption)).toEqual(['2026-01-02', '39.98']);
  expect(faults).toEqual([]);
});
