import { median } from '../load/figures.ts';
import { markdown, short } from '../table/report.ts';
import type { Stage } from '../table/stage.ts';

/** Size of the probes. */
export interface Scale {
  /** Duration of one load. */
  readonly seconds: number;
  /** Size of the largest database. Smaller steps are a tenth and a hundredth of it. */
  readonly megabytes: number;
  /** Planned duration of the long query. */
  readonly querySeconds: number;
}

/** A server that is measured. */
export interface Subject {
  readonly name: string;
  measure(): Promise<Sample>;
}

export interface Sample {
  readonly value: number;
  /** Further information about this sample. */
  readonly note?: string;
}

/** A measurement for which less is better, and which is not a rate. */
export interface Probe {
  readonly id: string;
  readonly title: string;
  readonly unit: string;
  /** True if it takes too long, or has lasting effects, so that it is not repeated. */
  readonly once?: boolean;
  readonly who: readonly string[];
  subjects(stage: Stage, scale: Scale): Promise<Subject[]>;
}

export interface Finding {
  readonly probe: Probe;
  readonly results: readonly { readonly name: string; readonly samples: readonly Sample[] }[];
  /** Servers that could not be measured, with the reason. */
  readonly absent: readonly string[];
}

/**
 * Measures all subjects in turn, like the contests. A subject that fails is reported as absent, and the others
 * continue.
 */
export async function probed(
  probe: Probe,
  stage: Stage,
  scale: Scale,
  rounds: number,
  told: (name: string, sample: Sample) => void,
): Promise<Finding> {
  const samples = new Map<string, Sample[]>();
  const failed = new Map<string, string>();
  const subjects = await probe.subjects(stage, scale).catch((error: unknown) => {
    for (const name of probe.who) failed.set(name, `failed: ${String(error)}`);
    return [];
  });
  for (let round = 0; round < (probe.once === true ? 1 : rounds); round++) {
    for (const { name, measure } of subjects) {
      if (failed.has(name)) continue;
      try {
        const sample = await measure();
        told(name, sample);
        samples.set(name, [...(samples.get(name) ?? []), sample]);
      } catch (error) {
        failed.set(name, `failed: ${error instanceof Error ? error.message : String(error)}`);
      }
    }
  }
  const who = new Set([...probe.who, ...subjects.map(({ name }) => name)]);
  const absent = stage.absences(
    [...who].filter((name) => failed.has(name) || !samples.has(name)),
    failed,
  );
  const results = [...samples].map(([name, of]) => ({ name, samples: of }));
  return { probe, results, absent };
}

/** Returns medians and spread of the probes as Markdown. */
export function findingsTable(findings: readonly Finding[]): string {
  const head = ['what', 'who', 'median', 'spread', 'of', 'unit', 'note of the last'];
  const lines = findings.flatMap(({ probe, results, absent }) => {
    const ran = results.map(({ name, samples }, i) => {
      const values = samples.map(({ value }) => value);
      return [
        i === 0 ? probe.title : '',
        name,
        short(median(values)),
        `${short(Math.min(...values))}–${short(Math.max(...values))}`,
        String(values.length),
        probe.unit,
        samples.at(-1)?.note ?? '',
      ];
    });
    return [
      ...ran,
      ...absent.map((reason, i) => [ran.length + i === 0 ? probe.title : '', reason]),
    ];
  });
  return markdown(head, lines);
}
