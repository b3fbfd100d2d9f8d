import { spawn } from 'node:child_process';
import { type IncomingMessage, request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import process from 'node:process';
import { text as textOf } from 'node:stream/consumers';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { printable, QuorateError } from '../../common/base/index.ts';
import {
  type CommandInput,
  contentOf,
  TLS_OPTIONS,
  type TlsFiles,
  tlsOf,
  tokensOf,
  UsageError,
} from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { developmentDashboard } from '../development-node.ts';

const DEFAULT_HTTP_ADDRESS = '127.0.0.1:8080';
const RESPONSE_TIMEOUT_MS = 10_000;

export const dashboardCommand: Command = {
  name: 'dashboard',
  summary: 'open the dashboard of a node in the browser',
  usage:
    'quorate dashboard [URL|HOST:PORT] [--http-token-file FILE] [--cert FILE --key FILE] [--print]',
  description:
    'Opens the dashboard that a node serves on its HTTP port (quorate start --http), and prints the URL. The ' +
    `default is the dashboard of the node that runs on ./quorate-data, or else http://${DEFAULT_HTTP_ADDRESS}.\n\n` +
    'If the port requires a token, the URL contains a one-time login ticket that is valid for a minute. The token ' +
    'itself appears neither in the URL nor in the process list.',
  options: {
    '--http-token-file FILE':
      "file with the HTTP port's tokens, as for quorate start; the first token is used",
    ...TLS_OPTIONS,
    '--print': 'print the URL without opening a browser',
  },
  examples: [
    'quorate dashboard',
    'quorate dashboard n1:8080 --http-token-file tokens --cert cluster.crt --key cluster.key',
  ],
  run: runDashboard,
};

async function runDashboard(input: CommandInput): Promise<number> {
  const [named, ...rest] = input.positionals;
  if (rest.length > 0) throw new UsageError(`unexpected argument "${rest[0]}"`);
  const certificates = certificatesOf(input);
  const target = named ?? (await developmentDashboard(input)) ?? DEFAULT_HTTP_ADDRESS;
  const page = pageOf(target, certificates === undefined ? 'http' : 'https');
  const token = input.parsed('http-token-file', tokensOf)?.[0];
  const response = await post(new URL('api/ticket', page), token, certificates);
  const ticket = await ticketOf(page, response);
  // The one-time login ticket stands in for the access token in the URL. Without a token, no ticket is needed.
  const address =
    token === undefined ? page.href : `${page.href}#ticket=${encodeURIComponent(ticket)}`;
  console.log(printable(address));
  if (page.protocol === 'https:' && token === undefined) console.error(WITHOUT_TOKEN);
  if (!input.has('print')) openBrowser(address);
  return 0;
}

const WITHOUT_TOKEN =
  "quorate: this HTTP port accepts only browsers that present the cluster's client certificate. To log in with a token instead, start the node with --http-token-file";

/** TLS files for a node's HTTP port. A user who has an access token needs only the CA, and no client certificate. */
type Certificates = Partial<TlsFiles> & { readonly ca: string };

/** Returns the TLS files that the options name; undefined = no TLS. Throws UsageError. */
function certificatesOf(input: CommandInput): Certificates | undefined {
  const trusted = input.text('ca');
  const isAlone = !input.has('cert') && !input.has('key');
  if (trusted !== undefined && isAlone) return { ca: contentOf(trusted, '--ca') };
  const files = tlsOf(input);
  return files && { ...files, ca: files.ca ?? files.cert };
}

/** Returns the dashboard's URL for an argument that is a URL or HOST:PORT. Throws UsageError. */
function pageOf(target: string, scheme: string): URL {
  const text = /^https?:\/\//i.test(target) ? target : `${scheme}://${target}`;
  if (!URL.canParse(text)) throw new UsageError(`"${target}" is neither a URL nor HOST:PORT`);
  const { origin, pathname } = new URL(text);
  // Keep the path before `/dashboard/`, which a proxy may have added.
  return new URL(`${origin}${pathname.replace(/(\/dashboard)?\/*$/, '')}/dashboard/`);
}

/** Reads the dashboard's one-time login ticket from a response. Throws QuorateError, such as NO_DASHBOARD. */
async function ticketOf(page: URL, response: IncomingMessage): Promise<string> {
  const status = response.statusCode ?? 0;
  const text = await textOf(response);
  if (status === 404) {
    throw new QuorateError(
      'NO_DASHBOARD',
      `there is no dashboard at ${page.href}: the path is wrong, or the node was started with --http-dashboard off`,
    );
  }
  const answer: { ticket?: unknown; message?: unknown; code?: unknown } = parsed(text);
  if (status === 200 && typeof answer.ticket === 'string') return answer.ticket;
  const advice = status === 401 ? "; pass the node's token file with --http-token-file" : '';
  throw new QuorateError(String(answer.code ?? 'PROTOCOL'), `${answer.message ?? status}${advice}`);
}

function parsed(text: string): object {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

/**
 * Skips the host name check if the server's certificate is itself in the trusted list. In the setup that the manual
 * describes, all members share one certificate, whatever their host names.
 */
function identityCheck(trusted: string): typeof checkServerIdentity {
  const all = trusted.replaceAll(/\s/g, '');
  return (host: string, shown: PeerCertificate) =>
    all.includes(shown.raw.toString('base64')) ? undefined : checkServerIdentity(host, shown);
}

function post(
  url: URL,
  token: string | undefined,
  certificates: Certificates | undefined,
): Promise<IncomingMessage> {
  const headers = {
    'content-type': 'application/json',
    ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
  };
  const options = { method: 'POST', headers, signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) };
  const secure = certificates && {
    ...certificates,
    checkServerIdentity: identityCheck(certificates.ca),
  };
  const request =
    url.protocol === 'https:'
      ? requestHttps(url, { ...options, ...secure })
      : requestHttp(url, options);
  return new Promise((resolve, reject) => {
    request.on('response', resolve);
    request.on('error', (cause) => {
      const message = `cannot reach a dashboard at ${url.origin} (${cause.message}). Specify the HTTP port of a running node, or start a node with quorate start --http ${DEFAULT_HTTP_ADDRESS}. If the node uses TLS, pass the same --cert and --key to this command`;
      reject(new QuorateError('NO_DASHBOARD', message, { cause }));
    });
    request.end('{}');
  });
}

const OPENERS: Partial<Readonly<Record<NodeJS.Platform, readonly string[]>>> = {
  darwin: ['open'],
  win32: ['rundll32', 'url.dll,FileProtocolHandler'],
};

/** Tries to open a browser. Failure is harmless, because the URL has already been printed. */
function openBrowser(address: string): void {
  const [program, ...args] = OPENERS[process.platform] ?? ['xdg-open'];
  const child = spawn(program, [...args, address], { stdio: 'ignore', detached: true });
  child.on('error', () => {
    console.error(
      'quorate: cannot launch a browser on this host; open the URL in your own browser',
    );
  });
  child.unref();
}
