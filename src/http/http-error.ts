import { QuorateError } from '../common/base/index.ts';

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
  return new QuorateError('NODE_STOPPED', 'the node is stopping: use another one', { outcome });
}
