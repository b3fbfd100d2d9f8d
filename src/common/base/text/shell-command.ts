/** A word that no shell splits or expands. zsh expands one that begins with `=`. */
const PLAIN = /^(?!=)[\w@%+=:,./-]+$/;

/**
 * A template tag for the commands and flags that messages suggest, so that they can be pasted into a POSIX shell. Each
 * value becomes one word, and an array one word per element. The template's own text is not quoted.
 *
 *     shellCommand`quorate inspect ${'my data'} ${['--json']}` // quorate inspect 'my data' --json
 */
export function shellCommand(
  template: TemplateStringsArray,
  ...values: readonly (string | number | readonly string[])[]
): string {
  let command = template[0];
  for (const [index, value] of values.entries()) {
    const words = typeof value === 'object' ? value : [String(value)];
    command = words.length === 0 ? command.trimEnd() : command + words.map(quoted).join(' ');
    command += template[index + 1];
  }
  return command;
}

function quoted(word: string): string {
  return PLAIN.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
