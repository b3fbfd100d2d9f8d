import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request, type Server } from 'node:http';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from '../../dist/index.js';
import { freePort } from '../support/processes/processes.ts';
import { Program, quorateInProcess } from '../support/processes/program.ts';
import { CERT, KEY, TLS_FLAGS } from '../support/processes/replicas.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { CHROMIUM } from './browser.ts';
import { type StageNode, startNode } from './stage.ts';
import { Tab } from './tab.ts';

/* The ways into the dashboard: tokens, sign-in links, a client certificate, and a proxy. */

const root = directoryForFile('sign-in');
const tokenFile = join(root, 'tokens');
let node: StageNode;
let database: ReturnType<typeof connect>;
let proxy: Server;
let proxyUrl: string;
let tab: Tab;
let page: Page;

/** Serves `target` below any one path, and replaces the header `Host`, as nginx does by default. */
function proxyTo(target: URL): Server {
  return createServer((incoming, outgoing) => {
    const path = /^\/(?:staging|production)(\/.*)$/.exec(incoming.url ?? '')?.[1];
    if (path === undefined) return void outgoing.writeHead(404).end();
    const headers = { ...incoming.headers, host: target.host };
    const forwarded = request(target, { path, method: incoming.method, headers }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  });
}

async function linkOf(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await quorateInProcess(['dashboard', ...args, '--print']);
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

const seeCluster = (): Promise<void> => page.getByRole('heading', { name: 'Healthy' }).waitFor();
const seeForm = (reason: string): Promise<void> => page.locator('form').getByText(reason).waitFor();

async function signOut(): Promise<void> {
  await tab.button('Sign out').click();
  await seeForm('an access token is required');
}

describe.skipIf(CHROMIUM === undefined)('signing in', () => {
  beforeAll(async () => {
    writeFileSync(tokenFile, 'secret\n');
    const options = ['--http-token-file', tokenFile, '--http-dashboard', 'write'];
    [node, tab] = await Promise.all([startNode(join(root, 'node'), options), Tab.launch(root)]);
    page = tab.page;
    database = connect({ servers: [node.address], database: 'shop' });
    await database.execute('create table item (name)');
    const port = await freePort();
    proxy = proxyTo(new URL(node.url)).listen(port, '127.0.0.1');
    proxyUrl = `http://127.0.0.1:${port}`;
    await once(proxy, 'listening');
  });

  afterAll(async () => {
    await tab?.close();
    await database?.close();
    proxy?.close();
    await Program.killAll();
  });

  async function openForm(): Promise<void> {
    await page.goto(node.url);
    await page.evaluate('sessionStorage.clear()');
    await page.reload();
  }

  test('a token for one database leads back to the form', async () => {
    await openForm();
    await tab.signIn(await database.cluster.tokens.add('shop', { databases: 'shop' }));
    await seeForm("needs a token for all databases ('*')");
    await tab.keep('sign-in');
    await tab.signIn('secret');
    await seeCluster();
  });

  test('a token in curly quotes is refused by the form', async () => {
    await openForm();
    await tab.signIn('“secret”');
    await seeForm('without quotation marks');
    await tab.signIn('secret');
    await seeCluster();
  });

  test('signing out forgets the token and the SQL that was typed', async () => {
    await openForm();
    await tab.signIn('secret');
    await tab.open('SQL');
    await tab.type("SELECT 'confidential'");
    await signOut();
    expect(await page.evaluate('JSON.stringify(sessionStorage)')).not.toMatch(/secret|confid/);
    await page.goBack();
    await page.getByLabel('Token').waitFor();
  });

  test('a sign-in link works in an open tab, and says so if it has been used', async () => {
    await openForm();
    const link = await linkOf(node.url, '--http-token-file', tokenFile);
    await page.goto(link);
    await seeCluster();
    expect(page.url()).not.toContain('ticket');
    await page.goto(link);
    await page.getByRole('alert').getByText('has already been used').waitFor();
    await seeCluster();
    await signOut();
    await page.goto(link);
    await seeForm('has already been used');
  });

  test('a read-only token is not told to restart the node, and ends when it is revoked', async () => {
    const { tokens } = database.cluster;
    await openForm();
    await tab.signIn(await tokens.add('reader', { databases: '*', readOnly: true }));
    await page.locator('.member').click();
    expect(await page.locator('.actions').textContent()).toMatch(/token is read-only/);
    expect(await page.locator('.actions').textContent()).not.toContain('--http-dashboard');
    await tokens.remove('reader');
    await seeForm('revoked');
  });

  test('a proxy may add a path', async () => {
    for (const path of ['/staging/', '/staging/dashboard']) {
      await page.goto(proxyUrl + path);
      expect(page.url()).toBe(`${proxyUrl}/staging/dashboard/`);
    }
    await page.goto(await linkOf(`${proxyUrl}/staging`, '--http-token-file', tokenFile));
    await seeCluster();
    await tab.open('SQL');
    await tab.type('SELECT 6 * 7');
    await tab.button('Run').click();
    await page.getByRole('cell', { name: '42' }).waitFor();
  });

  test('neither token nor SQL passes to a cluster at another path of the same proxy', async () => {
    await page.goto(`${proxyUrl}/production/dashboard/`);
    await seeForm('an access token is required');
    await tab.signIn('secret');
    await tab.open('SQL');
    await page.getByRole('textbox', { name: 'SQL' }).getByText('sqlite_schema').waitFor();
  });

  test('a client certificate needs no token', async () => {
    const secure = await startNode(join(root, 'secure'), TLS_FLAGS);
    const link = await linkOf(new URL(secure.url).host, ...TLS_FLAGS);
    const pfxPath = join(root, 'cluster.p12');
    const files = ['-in', CERT, '-inkey', KEY, '-out', pfxPath];
    execFileSync('openssl', ['pkcs12', '-export', ...files, '-passout', 'pass:secret']);
    const { origin } = new URL(link);
    // The cluster's certificate is self-signed, so a user has to accept it too.
    const trusting = { ignoreHTTPSErrors: true };
    const stranger = await page.context().browser()?.newPage(trusting);
    await expect(stranger?.goto(link)).rejects.toThrow(/net::ERR_/);
    const clientCertificates = [{ origin, pfxPath, passphrase: 'secret' }];
    await tab.close();
    tab = await Tab.launch(root, { ...trusting, clientCertificates });
    page = tab.page;
    await page.goto(link);
    await page.locator('.member.leader').waitFor();
    expect(await tab.button('Sign out').count()).toBe(0);
    await tab.open('SQL');
    await tab.type('SELECT 6 * 7');
    await tab.button('Run').click();
    await page.getByRole('cell', { name: '42' }).waitFor();
    expect(tab.faults).toEqual([]);
  });
});
