import { QuorateError } from '../common/base/index.ts';

/** The message of OVERLOADED when a request or response does not fit into the memory that is left. */
export const BUFFERS_FULL =
  'too many HTTP requests and responses are in progress, and their buffers are full: try again later';

export class HttpError extends Error {
  override readonly name = 'HttpError';
  readonly status: number;
  readonly code: string;

  constructor(status: number, code: string, message: string) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** Rewords CLOSED for HTTP clients. They close nothing themselves, so they can only get it from a stopping node. */
export function stoppingError({ outcome }: QuorateError): QuorateError {
  return new QuorateError('NODE_STOPPED', 'the node is stopping: use another node', { outcome });
}
