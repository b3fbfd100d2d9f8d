import { QuorateError } from '../../common/base/index.ts';
import { type FoundStatement, StatementReader } from '../../common/sql/index.ts';
import { PlacedError } from './errors.ts';
import { decodedText } from './input/encoding.ts';
import { linesOf } from './input/lines.ts';
import { ScriptLoader } from './load/script-loader.ts';
import type { ShellSession } from './session.ts';

/** Stands in for the file name when input is typed at a terminal. Errors in such input get no line number. */
export const TYPED = '';

/** Runs a dot command. `line` includes the leading dot. */
type CommandRunner = (session: ShellSession, line: string) => Promise<void>;

/** Runs the statements and dot commands of a text that arrives line by line. */
export class Script {
  /** Name of the file; undefined for standard input. */
  readonly #name: string | undefined;
  readonly #session: ShellSession;
  readonly #command: CommandRunner;
  readonly #reader = new StatementReader();
  readonly #loader: ScriptLoader;
  #line = 0;

  constructor(name: string | undefined, session: ShellSession, command: CommandRunner) {
    this.#name = name;
    this.#session = session;
    this.#command = command;
    this.#loader = new ScriptLoader(session, (statement) => this.#run(statement));
  }

  /** Whether no statement is unfinished, so that the next line can be a dot command. */
  get isBetween(): boolean {
    return this.#reader.isBetween;
  }

  /** Decodes a script from a stream of bytes, and runs it to its end. */
  async read(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const session = this.#session;
    const name = this.#name ?? 'standard input';
    const text = decodedText(chunks, { name, encoding: session.encoding });
    try {
      for await (const { lines, first } of linesOf(text)) {
        session.output.progress.show(() => `${name} line ${first}`);
        await this.add(lines, first);
        if (session.isOver) return;
      }
    } catch (error) {
      // After Ctrl-C, any error of reading or of a statement is ignored.
      if (session.signal?.aborted !== true) throw error;
    } finally {
      session.output.progress.clear();
    }
    await this.end();
  }

  /**
   * Adds lines and runs every statement that they complete. `first` is the number of the first line. Throws PlacedError
   * at the first failure.
   */
  async add(lines: readonly string[], first: number): Promise<void> {
    for (const [i, line] of lines.entries()) {
      if (this.#session.isOver) return;
      this.#line = first + i;
      await this.#placed(() => this.#addLine(line));
    }
    await this.#placed(() => this.#loader.flush());
  }

  async #addLine(line: string): Promise<void> {
    if (this.#reader.isBetween) {
      // SQLite's shell treats lines that begin with # as comments.
      if (line.startsWith('#')) return;
      const command = line.trim();
      if (command.startsWith('.')) {
        await this.#loader.flush();
        await this.#command(this.#session, command);
        return;
      }
      if (/^ROLLBACK; -- due to errors/.test(line)) {
        throw new QuorateError(
          'TX_ABORTED',
          'the dump says that it is incomplete ("due to errors"), so nothing of it was stored: repair the database with sqlite3 FILE .recover, and dump that',
        );
      }
    }
    for (const statement of this.#reader.add(line, this.#line)) await this.#loader.add(statement);
  }

  /** Runs the last statement, which may lack its semicolon. */
  async end(): Promise<void> {
    const rest = this.#reader.end();
    await this.#placed(async () => {
      if (rest !== undefined) await this.#loader.add(rest);
      await this.#loader.flush();
    });
  }

  async #run(statement: FoundStatement): Promise<void> {
    try {
      await this.#session.run(statement.sql);
    } catch (error) {
      throw this.#atLine(error, lineOf(error, statement));
    }
  }

  async #placed(run: () => Promise<void>): Promise<void> {
    try {
      // Stop after Ctrl-C, or a half-read statement could run as the script's last, such as a DELETE without WHERE.
      this.#session.checkSignal();
      await run();
    } catch (error) {
      throw this.#atLine(error, this.#line);
    }
  }

  #atLine(error: unknown, line: number): PlacedError {
    if (error instanceof PlacedError) return error;
    const file = this.#name === undefined ? '' : `${this.#name} `;
    return new PlacedError(error, this.#name === TYPED ? '' : `${file}line ${line}`);
  }
}

/** Returns the script line at which SQLite reports an error, since one statement can span thousands of lines. */
function lineOf(error: unknown, { sql, line }: FoundStatement): number {
  const offset = error instanceof QuorateError ? error.offset : undefined;
  if (offset === undefined) return line;
  const before = Buffer.from(sql).subarray(0, offset);
  return line + before.filter((byte) => byte === 10).length;
}
