/**
 * The reply when only one side speaks TLS: the TLS alert "protocol version not supported". TLS implementations
 * understand it, and none of our messages begins with these bytes, so both sides learn the reason at once.
 */
export const WRONG_PROTOCOL_ALERT: Uint8Array = Uint8Array.of(0x15, 3, 3, 0, 2, 2, 70);

/** Whether a server's first bytes on a connection without TLS are `WRONG_PROTOCOL_ALERT`. */
export function isWrongProtocolAlert(first: Uint8Array): boolean {
  return Buffer.compare(first, WRONG_PROTOCOL_ALERT) === 0;
}

/** Whether the first bytes from a client begin a TLS handshake. */
export function isTlsHandshake(first: Uint8Array): boolean {
  return first[0] === 0x16 && first[1] === 3;
}
