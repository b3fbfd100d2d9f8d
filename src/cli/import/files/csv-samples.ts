import { QuorateError } from '../../../common/base/index.ts';
import { CsvReader, type CsvRow } from './csv-reader.ts';
import type { FileText } from './file-text.ts';
import type { FileImport } from './options.ts';

const SEPARATORS = [',', '\t', ';', '|'];
const TSV_NAME = /\.tsv(?:\.gz)?$/i;
/** The header must be among so many rows behind the skipped ones. */
const SAMPLE_ROWS = 20;
/** With a first line such as `sep=;`, a file tells Excel its separator. */
const DECLARATION = /^sep=(.)(?:[\r\n]|$)/i;

/** The first rows of a file, as they are with one separator. */
export interface Sample {
  readonly separator: string;
  readonly rows: readonly CsvRow[];
  /** Set if the quotes make sense only as data, or not at all. */
  readonly hasStrayQuotes: boolean;
  /** What has ended the sample early. */
  readonly error: QuorateError | undefined;
}

export interface Samples {
  /** One for each separator that the file may have. */
  readonly samples: readonly Sample[];
  /** The number of rows that are certainly no data. */
  readonly skipped: number;
}

export async function samplesOf(text: FileText, file: FileImport): Promise<Samples> {
  const declared = DECLARATION.exec(await text.head('sep=;\n'.length))?.[1];
  const known = file.separator ?? declared;
  const skipped = Math.max(file.skip ?? 0, declared === undefined ? 0 : 1);
  const samples: Sample[] = [];
  for (const separator of known === undefined ? SEPARATORS : [known])
    samples.push(await sampleOf(text, { ...file, separator }, skipped + SAMPLE_ROWS));
  // A `.tsv` file may have commas in its cells, without quotes. Some files with that name have no tab at all.
  const hasTabs = ({ separator, rows }: Sample): boolean =>
    separator === '\t' && rows.some(({ cells }) => cells.length > 1);
  const tabs = TSV_NAME.test(file.path) ? samples.find(hasTabs) : undefined;
  return { samples: tabs === undefined ? samples : [tabs], skipped };
}

async function sampleOf(
  text: FileText,
  format: FileImport & { readonly separator: string },
  count: number,
): Promise<Sample> {
  const reader = new CsvReader(format);
  const rows: CsvRow[] = [];
  let error: QuorateError | undefined;
  /** Returns whether the sample is complete. */
  const collect = (read: () => void): boolean => {
    try {
      read();
    } catch (fault) {
      if (!(fault instanceof QuorateError)) throw fault;
      error = fault;
    }
    for (const row of reader.take()) rows.push(row);
    return error !== undefined || rows.length >= count;
  };
  let isComplete = false;
  for await (const piece of text.peek()) {
    isComplete = collect(() => reader.add(piece));
    if (isComplete) break;
  }
  if (!isComplete) collect(() => reader.end());
  const hasStrayQuotes = reader.hasFoundPlainQuotes || error !== undefined;
  return { separator: format.separator, rows: rows.slice(0, count), hasStrayQuotes, error };
}
