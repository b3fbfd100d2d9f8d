/** Characters that a terminal or a log would obey instead of showing: C0, DEL, C1, separators and direction marks. */
const CONTROL = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Escapes the control characters of untrusted text, so that it prints on one line of a terminal or a log. */
export function printable(text: string): string {
  return text.replace(CONTROL, escapeControl);
}

/** Like `printable`, but keeps line breaks and tabs. */
export function printableLines(text: string): string {
  return text.replace(CONTROL, (char) =>
    char === '\n' || char === '\t' ? char : escapeControl(char),
  );
}

function escapeControl(char: string): string {
  const code = char.charCodeAt(0);
  if (code < 256) return SHORT_ESCAPES[char] ?? `\\x${code.toString(16).padStart(2, '0')}`;
  return `\\u${code.toString(16).padStart(4, '0')}`;
}
