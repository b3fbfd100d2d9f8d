import { LIMITS, limitNamed, type Outcome, QuorateError } from '../../common/base/index.ts';

/** The largest message that a client accepts. The largest row can come in one message with smaller rows before it. */
export const ANSWER_BYTES_MAX: number = LIMITS.resultRowBytes + LIMITS.clientMessageBytes;

/** Throws MESSAGE_TOO_LARGE above the server's limit: sending would end the connection, and all requests on it. */
export function checkSize(message: Uint8Array, limitBytes: number, outcome?: Outcome): Uint8Array {
  if (message.length <= limitBytes) return message;
  throw new QuorateError(
    'MESSAGE_TOO_LARGE',
    `the SQL and its parameters take ${message.length} bytes, which exceeds the limit of ${limitBytes} bytes for one request (${limitNamed('clientMessageBytes')}); nothing was sent: split the request into smaller ones`,
    { outcome },
  );
}
