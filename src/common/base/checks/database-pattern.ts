/** Whether Quorate created this database for its own use, for example to keep records of backups. */
export function isInternalDatabase(name: string): boolean {
  return name.startsWith('_quorate');
}

/** Whether a pattern with `*` matches this database. An internal database is matched only by its full name. */
export function matchesDatabase(pattern: string, name: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  const last = rest.pop();
  if (last === undefined) return name === pattern;
  if (isInternalDatabase(name) || name.length < first.length + last.length) return false;
  if (!name.startsWith(first) || !name.endsWith(last)) return false;
  let at = first.length;
  for (const part of rest) {
    const found = name.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return at <= name.length - last.length;
}
