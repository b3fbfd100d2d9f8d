/** Severity of a log message. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** Receives what an operator should see. Fields are plain values. */
export type Logger = (
  level: LogLevel,
  message: string,
  fields?: Readonly<Record<string, string | number | bigint | boolean | undefined>>,
) => void;

/** One message of a node's log. */
export interface LogRecord {
  readonly level: LogLevel;
  readonly message: string;
  /** Milliseconds since 1970. */
  readonly time: number;
  readonly fields: Readonly<Record<string, string | number | boolean>>;
}

export const silent: Logger = () => undefined;
