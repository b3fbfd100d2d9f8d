// The tables of metrics.md, from what Prometheus would read if every metric had a value.
import { code, fromHelp, table } from './markdown.js';

const FAMILY = /^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)/gm;
const DURING_BACKFILL = {
  namespace: 'app',
  version: 1,
  floor: 0,
  participants: [],
  pending: [{ kind: 'data', name: 'backfill', done: 0 }],
};
const REMAINING_ROWS = { labels: { namespace: 'app', migration: 'backfill' }, value: 1 };

export function metricParts({ exposition, allMetrics, SchemaMeter }) {
  const metrics = allMetrics();
  const ofNode = exposition(metrics, 'prometheus');
  const missing = Object.keys(metrics).find((name) => !ofNode.includes(`# HELP ${name} `));
  if (missing) throw new Error(`test/support/metrics/measured.ts has no value for ${missing}`);
  const ofSchema = new SchemaMeter({ now: () => 0 }).text([DURING_BACKFILL], [REMAINING_ROWS]);
  return { Node: metricTable(ofNode), Migrations: metricTable(ofSchema) };
}

function metricTable(text) {
  const rows = [...text.matchAll(FAMILY)].map(([, name, help, type, sample]) => {
    const labels = (sample.match(/\w+(?==")/g) ?? []).filter((label) => label !== 'le');
    return [code(name), type, labels.map(code).join(', '), fromHelp(help)];
  });
  return table(['Metric', 'Type', 'Labels', 'Meaning'], rows);
}
