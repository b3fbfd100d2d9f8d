import { QuorateError } from '../errors/error.ts';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Splits HOST:PORT, where an IPv6 host is in brackets. Throws BAD_ADDRESS for anything else. */
export function parseAddress(address: string): HostPort {
  const match = /^(?:\[([0-9A-Fa-f:.]+(?:%[\w.-]+)?)\]|([^:[\]\s/]+)):(\d{1,5})$/.exec(address);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || !(port <= 65_535)) {
    throw new QuorateError(
      'BAD_ADDRESS',
      `"${address}" is not an address: use HOST:PORT or [IPv6]:PORT, with a port from 0 to 65535`,
    );
  }
  return { host, port };
}

/** Compares addresses case-insensitively. Stored addresses keep their case, because C dqlite compares their bytes. */
export function sameAddress(a: string, b: string): boolean {
  return a === b || a.toLowerCase() === b.toLowerCase();
}

/** Returns HOST:PORT, with brackets around an IPv6 host. IPv4 mapped into IPv6 is shown as IPv4. */
export function formatAddress(host: string, port: number): string {
  const plain = host.startsWith('::ffff:') && host.includes('.') ? host.slice(7) : host;
  return plain.includes(':') ? `[${plain}]:${port}` : `${plain}:${port}`;
}

export function isLoopback(host: string): boolean {
  return /^localhost$/i.test(host) || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host);
}
