import { CLOSED_AFTER_HANDSHAKE, QuorateError, settingNamed } from '../../base/index.ts';
import { tlsReason } from './credentials.ts';

/** Servers check our certificate at once, so a connection that lasted longer than this closed for another reason. */
const REFUSAL_WITHIN_MS = 5_000;
/** A server that closes this many connections in a row has refused our certificate. One may just mean a shutdown. */
const CLOSES_FOR_REFUSAL = 3;
/** Matches the error codes of TLS alerts with which a server rejects our certificate. */
const ALERT = /_ALERT_(?:.*CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED)/;

/**
 * Detects that a server refuses this side's certificate. In TLS 1.3 the client sees the connection as open before the
 * server has checked the client's certificate. The client learns of a refusal from an alert or, if the server runs on
 * Node, only from the server closing every connection.
 */
export class CertificateRefusals {
  /** By server: number of consecutive connections that it ended without sending anything. */
  readonly #counts = new Map<string, number>();
  /** Servers that accepted our certificate before. If one closes without a TLS alert, a proxy may be the cause. */
  readonly #accepting = new Set<string>();
  readonly #hasCertificate: boolean;

  constructor(hasCertificate: boolean) {
    this.#hasCertificate = hasCertificate;
  }

  /** Records that the server has sent data, and so has accepted the certificate. */
  accepted(address: string): undefined {
    this.#accepting.add(address);
    this.forget(address);
  }

  /** Resets the count of closed connections, for example when the server could not be reached. */
  forget(address: string): void {
    this.#counts.delete(address);
  }

  /**
   * Explains a closed connection, with QuorateError TLS_REFUSED if the certificate is surely the cause. `wasAccepted`
   * means that the server had accepted the certificate on this connection.
   */
  explain(
    address: string,
    reason: Error | undefined,
    afterMs: number,
    wasAccepted: boolean,
  ): Error | undefined {
    if (afterMs > REFUSAL_WITHIN_MS) return reason;
    const hasAlert = reason !== undefined && 'code' in reason && ALERT.test(String(reason.code));
    const count = (this.#counts.get(address) ?? 0) + 1;
    this.#counts.set(address, count);
    const cause =
      hasAlert || wasAccepted || !this.#hasCertificate
        ? reason
        : closedAfterHandshake(address, reason);
    if (!hasAlert && (count < CLOSES_FOR_REFUSAL || this.#accepting.has(address))) return cause;
    if (!this.#hasCertificate) {
      const text = `${address} demands a client certificate, and does not accept tokens: start that node with ${settingNamed('--accept-tokens', 'acceptTokens: true')}, and upgrade it if it does not know this option`;
      return new QuorateError('TLS_REFUSED', text, { cause });
    }
    const detail = hasAlert
      ? tlsReason(reason)
      : 'it closes every connection right after receiving the certificate';
    const text = `${address} does not accept the certificate of this client or node (tls.cert, --cert): ${detail}`;
    return new QuorateError('TLS_REFUSED', text, { cause });
  }
}

/** `quorate status` knows this code, by which it tells a running node from one that is down. */
function closedAfterHandshake(address: string, cause: Error | undefined): Error {
  const text = `${address} closed the connection right after receiving the certificate`;
  return Object.assign(new Error(text, { cause }), { code: CLOSED_AFTER_HANDSHAKE });
}
