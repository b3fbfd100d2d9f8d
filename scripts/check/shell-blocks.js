// Finds what works in bash, but fails when it is pasted into zsh, the shell of macOS.

const SHELL_BLOCK = /^ *```(?:sh|bash|shell)\n(.*?)^ *```/gms;
const QUOTED = /'[^']*'|"(?:\\.|[^"\\])*"/gs;
/** Each captures the name of a variable that bash would split into words. zsh passes it on as one word. */
const SPLIT_VARIABLES = [
  // Several options in one string.
  /^ *([A-Z]+)=['"]-/gm,
  // The manual's arrays, of which bash would even take only the first element.
  /\$\{?(TLS|CLUSTER)\b(?!\[@])/g,
  /\bfor \w+ in \$(\w+)/g,
];

/** Returns a message for each such command in the shell blocks of a Markdown document. */
export function shellProblems(markdown) {
  return [...markdown.matchAll(SHELL_BLOCK)].flatMap(([, block]) => [
    ...[...block.replaceAll(QUOTED, "''").matchAll(/(?<!\S)#.*/g)].map(
      ([comment]) => `an interactive zsh has no comments, so move "${comment}" into the text`,
    ),
    ...SPLIT_VARIABLES.flatMap((pattern) => [...block.matchAll(pattern)]).map(
      ([, name]) => `zsh does not split $${name}, so make it an array, and write "\${${name}[@]}"`,
    ),
  ]);
}
