import { QuorateError } from '../../common/base/index.ts';
import { type FoundStatement, StatementReader } from '../../common/sql/index.ts';
import { decodedText, UndecodableFile } from '../loading/encoding.ts';
import { BackupConnection } from './backup-connection.ts';
import { linesOf } from './input/lines.ts';
import { D1Export } from './load/d1-export.ts';
import { type Located, locate } from './load/failed-statement.ts';
import { ScriptLoader } from './load/script-loader.ts';
import { causeOf, lineRange, ScriptError, StatementError } from './script-errors.ts';
import type { ShellSession } from './shell-session.ts';

/** Stands in for the file name when input is typed at a terminal or given as arguments. Errors in such input get no line number. */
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
  /** Undefined for a backup, into which nothing is loaded. */
  readonly #loader: ScriptLoader | undefined;
  /** Passes statements on to the loader. Typed ones go there directly, since none of them may be held back. */
  readonly #export: D1Export | undefined;
  #line = 0;

  constructor(name: string | undefined, session: ShellSession, command: CommandRunner) {
    this.#name = name;
    this.#session = session;
    this.#command = command;
    if (session.source instanceof BackupConnection) return;
    this.#loader = new ScriptLoader(session, (statement) => this.#run(statement));
    this.#export = name === TYPED ? undefined : new D1Export(session, this.#loader);
  }

  /** Whether no statement is unfinished, so that the next line can be a dot command. */
  get isBetweenStatements(): boolean {
    return this.#reader.isBetween;
  }

  /** Decodes a script from a stream of bytes, and runs it to its end. */
  async read(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      await this.#read(chunks);
    } catch (error) {
      // After Ctrl-C, the shell itself reports what becomes of an open transaction.
      if (this.#session.signal?.aborted !== true) await this.#export?.abandon();
      throw error;
    }
  }

  async #read(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const session = this.#session;
    const name = this.#name ?? 'standard input';
    const text = decodedText(chunks, { name, encoding: session.encoding });
    try {
      for await (const { lines, first } of linesOf(text, name)) {
        session.output.progress.show(() => `${name} line ${first}`);
        await this.add(lines, first);
        if (session.hasQuit) return;
      }
    } catch (error) {
      // After Ctrl-C, any error of reading or of a statement is ignored.
      if (session.signal?.aborted !== true) throw this.#withProgress(error);
    } finally {
      session.output.progress.clear();
    }
    await this.end();
  }

  /** The remedy for a wrong encoding is to run the script again, which would repeat what it has done so far. */
  #withProgress(error: unknown): unknown {
    if (!(error instanceof UndecodableFile) || this.#line === 0) return error;
    return new UndecodableFile(
      `${error.message}. The script has run up to line ${this.#line}, and what it has committed stays: undo that before you run it again`,
    );
  }

  /**
   * Adds lines and runs every statement that they complete. `first` is the number of the first line. Throws ScriptError
   * at the first failure.
   */
  async add(lines: readonly string[], first: number): Promise<void> {
    for (const [i, line] of lines.entries()) {
      if (this.#session.hasQuit) return;
      this.#line = first + i;
      await this.#withPosition(() => this.#addLine(line));
    }
    await this.#withPosition(async () => await this.#loader?.flush());
  }

  async #addLine(line: string): Promise<void> {
    if (this.#reader.isBetween) {
      // SQLite's shell treats lines that begin with # as comments.
      if (line.startsWith('#')) return;
      const command = line.trim();
      if (command.startsWith('.')) {
        await this.#finishStatements();
        await this.#command(this.#session, command);
        return;
      }
      if (/^ROLLBACK; -- due to errors/.test(line)) {
        throw new QuorateError(
          'TX_ABORTED',
          'the dump is incomplete (it ends with "ROLLBACK; -- due to errors"), so none of it was loaded. Recover the source database with sqlite3 FILE .recover, and load that output instead',
        );
      }
    }
    for (const statement of this.#reader.add(line, this.#line)) await this.#add(statement);
  }

  async #add(statement: FoundStatement): Promise<void> {
    const loader = this.#export ?? this.#loader;
    await (loader === undefined ? this.#run(statement) : loader.add(statement));
  }

  async #finishStatements(): Promise<void> {
    await this.#export?.end();
    await this.#loader?.flush();
  }

  /** Runs the last statement, which may lack its semicolon. */
  async end(): Promise<void> {
    const rest = this.#reader.end();
    await this.#withPosition(async () => {
      if (rest !== undefined) await this.#add(rest);
      await this.#finishStatements();
    });
  }

  async #run(statement: FoundStatement): Promise<void> {
    try {
      await this.#session.run(statement.sql);
    } catch (error) {
      throw new StatementError(error, [statement]);
    }
  }

  async #withPosition(run: () => Promise<void>): Promise<void> {
    try {
      // Stop after Ctrl-C, or a half-read statement could run as the script's last, such as a DELETE without WHERE.
      this.#session.checkSignal();
      await run();
    } catch (error) {
      if (error instanceof ScriptError) throw error;
      if (this.#name === TYPED) throw new ScriptError(causeOf(error), '');
      const { error: cause, position } = await this.#locate(error);
      throw new ScriptError(
        cause,
        this.#name === undefined ? position : `${this.#name} ${position}`,
      );
    }
  }

  async #locate(error: unknown): Promise<Located> {
    if (!(error instanceof StatementError)) return { error, position: `line ${this.#line}` };
    const { cause, statements } = error;
    if (statements.length > 1) return { error: cause, position: lineRange(statements) };
    return await locate(this.#session, statements[0], cause);
  }
}
