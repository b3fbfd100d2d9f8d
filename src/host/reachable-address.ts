import { parseAddress, QuorateError, settingNamed } from '../common/base/index.ts';

/** Checks an address that is advertised to other nodes or dialled by this one: no wildcard host and no port 0. */
export function checkReachable(address: string, option: string): void {
  const { host, port } = parseAddress(address);
  const isWildcard = /^(::ffff:)?0\.0\.0\.0$/i.test(host) || /^[0:]+$/.test(host);
  if (port > 0 && !isWildcard) return;
  throw new QuorateError(
    'BAD_ADDRESS',
    `${option}: other nodes cannot connect to ${address}; use a specific host and a port other than 0. Only ${settingNamed('--bind', 'bind')} may be a wildcard address`,
  );
}
