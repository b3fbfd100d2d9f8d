/**
 * The answer if one side speaks TLS and the other does not: the TLS alert "no such version of the protocol". A TLS
 * implementation understands it, and none of our messages begins like it, so both sides know the reason at once.
 */
export const WRONG_PROTOCOL_ALERT: Uint8Array = Uint8Array.of(0x15, 3, 3, 0, 2, 2, 70);

/** Whether the first bytes from a server are that alert, after it was addressed without TLS. */
export function isWrongProtocolAlert(first: Uint8Array): boolean {
  return Buffer.compare(first, WRONG_PROTOCOL_ALERT) === 0;
}

/** Whether the first bytes from a client begin a TLS handshake. */
export function isTlsHandshake(first: Uint8Array): boolean {
  return first[0] === 0x16 && first[1] === 3;
}
