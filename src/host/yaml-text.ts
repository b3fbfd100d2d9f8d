/** A member in the form of `info.yaml` and `cluster.yaml`. */
export interface YamlMember {
  readonly Address: string;
  readonly ID: bigint;
  readonly Role: number;
}

/** Parses YAML, with integers as bigint; undefined = invalid. The package is loaded on demand, since clients never need it. */
export async function parseYaml(text: string): Promise<unknown> {
  const { parse } = await import('yaml');
  try {
    return parse(text, { intAsBigInt: true, logLevel: 'error' });
  } catch {
    return undefined;
  }
}

export async function stringifyYaml(value: YamlMember | readonly YamlMember[]): Promise<string> {
  const { stringify } = await import('yaml');
  return stringify(value);
}
