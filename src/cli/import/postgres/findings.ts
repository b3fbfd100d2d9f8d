/** The import cannot be done as it was asked for. The message may have several lines. */
export class ImportRefusal extends Error {}

/** Names of tables, columns and the like, grouped by what there is to say about them. */
export class Findings {
  readonly #counts = new Map<string, Map<string, number>>();

  add(what: string, name: string): void {
    const counts = this.#counts.get(what) ?? new Map<string, number>();
    counts.set(name, (counts.get(name) ?? 0) + 1);
    this.#counts.set(what, counts);
  }

  /** Returns a line for each finding, with all its names, and with how often each was added. */
  asNotes(): string[] {
    const counted = ([name, count]: [string, number]): string =>
      count === 1 ? name : `${name} (${count} values)`;
    return [...this.#counts].map(
      ([what, names]) => `${what}: ${[...names].map(counted).join(', ')}`,
    );
  }

  /** Throws ImportRefusal with all findings, if there are any, so that one run shows all that the user has to decide. */
  refuseAny(): void {
    const lines = [...this.#counts].map(
      ([what, names]) => `${[...names.keys()].join(', ')}: ${what}`,
    );
    if (lines.length > 0) throw new ImportRefusal(lines.join('\n'));
  }
}
