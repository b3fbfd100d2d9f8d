// Puts savepoints between the statements of a program.
import type { Call, Generator, Program } from './generator.ts';

/** Two names, in spellings that SQLite takes for the same. */
const NAMES = ['a', '"A"', '[b "c]', `'B "c'`];
/** No fast path runs this, so the transaction moves to the SQL thread. */
const MOVE = 'pragma user_version';

/** Returns the calls of a transaction. In half of them savepoints nest, hide each other, stay open or are unknown. */
export function withSavepoints({ before, target, after }: Program, generator: Generator): Call[] {
  const calls = [...before, target, ...after];
  if (generator.chance(0.5)) return calls;
  const used: string[] = [];
  const control = (): Call => {
    const name = generator.pick(NAMES);
    if (used.length === 0 || generator.chance(0.4)) {
      used.push(name);
      return { sql: `savepoint ${name}`, args: [] };
    }
    const verb = generator.pick(['release', 'rollback to', 'rollback transaction to savepoint']);
    return { sql: `${verb} ${generator.chance(0.8) ? generator.pick(used) : name}`, args: [] };
  };
  const controls = (): Call[] => Array.from({ length: generator.below(3) }, control);
  const last = [
    generator.chance(0.5) ? { sql: MOVE, args: [] } : generator.query(),
    generator.write(),
  ];
  return [...[...calls, ...last].flatMap((call) => [...controls(), call]), ...controls()];
}
