/** A sample of the manual in the directory of a reader. */
export interface Sample {
  readonly name: string;
  /** Contents by path. */
  readonly files: Readonly<Record<string, string>>;
  /** A program of one of the packages, and its arguments, which must run first. */
  readonly command: readonly string[] | undefined;
  /** With their versions, as npm takes them. */
  readonly packages: readonly string[];
}

export function samples(): Sample[];

/** Returns the code of a page in one language. A path that ends in `#heading` selects the code below that heading. */
export function blocks(link: string, language: string): string[];
