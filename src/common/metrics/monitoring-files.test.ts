import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { type ParsedSample, parseExposition } from '../../../test/support/exposition-parser.ts';
import { measured, measuredReplica } from '../../../test/support/metrics/measured.ts';
import { exposition } from './exposition.ts';
import { nodeMetrics } from './families.ts';
import type { NodeMeasurements } from './public.ts';

/* The monitoring files of docs/operate/monitoring.md use only metrics that exist. */

const file = (name: string): string =>
  readFileSync(new URL(`../../../docs/${name}`, import.meta.url), 'utf8');

/** Returns the samples that Prometheus reads from a node with these measurements. */
function scrape(measurements: NodeMeasurements): readonly ParsedSample[] {
  const text = exposition(nodeMetrics(measurements), 'prometheus');
  return [...parseExposition(text, 'prometheus').values()].flatMap(({ samples }) => samples);
}

const SERVED = new Set([measured(), measuredReplica()].flatMap(scrape).map(({ name }) => name));

function namesIn(expression: string): readonly string[] {
  return expression.match(/\b(?:quorate|process)_\w+/g) ?? [];
}

test('every alert and every panel names metrics that exist', () => {
  const { groups } = parse(file('monitoring/alerts.yaml'));
  const alerts: { expr: string; annotations: { see: string } }[] = groups[0].rules;
  const { panels } = JSON.parse(file('monitoring/grafana.json'));
  const shown: string[] = panels.flatMap((panel: { targets: { expr: string }[] }) =>
    panel.targets.map(({ expr }) => expr),
  );
  const expressions = [...alerts.map(({ expr }) => expr), ...shown];
  expect(expressions.length).toBeGreaterThan(30);
  for (const expression of expressions) {
    expect(namesIn(expression), expression).not.toEqual([]);
    for (const name of namesIn(expression)) expect(SERVED, expression).toContain(name);
  }
});

test('every counter in an alert exists before the first failure', () => {
  const { requests } = measured();
  const quiet = scrape(measured({ requests: { ...requests, failures: {} } }));
  const samples = quiet.map(({ labels, value }) => ({ labels: Object.fromEntries(labels), value }));
  const { groups } = parse(file('monitoring/alerts.yaml'));
  const codes = groups[0].rules.flatMap(({ expr }: { expr: string }) =>
    [...expr.matchAll(/code="(\w+)"/g)].map(([, code]) => code),
  );
  expect(codes).not.toEqual([]);
  for (const code of codes) expect(samples).toContainEqual({ labels: { code }, value: 0 });
});

test('alerts lead to sections that exist', () => {
  const { groups } = parse(file('monitoring/alerts.yaml'));
  for (const { annotations } of groups[0].rules) {
    const [page, section] = annotations.see.split('#');
    const titles = [...file(page).matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
      title
        .toLowerCase()
        .replace(/[^\w -]/g, '')
        .replaceAll(' ', '-'),
    );
    if (section !== undefined) expect(titles).toContain(section);
  }
});

test('every metric is explained where it is served', () => {
  for (const [name, [help]] of Object.entries(nodeMetrics(measured())))
    expect([name, help]).toEqual([name, expect.stringMatching(/\w+ \w+/)]);
});

test('the manual names metrics that exist', () => {
  const names = Object.keys(nodeMetrics(measured()));
  for (const name of namesIn(file('operate/monitoring.md'))) expect(names).toContain(name);
});

test('a replica reports none of the metrics by which alerts judge members', () => {
  const ofReplica = new Set(scrape(measuredReplica()).map(({ name }) => name));
  expect([...SERVED].filter((name) => !ofReplica.has(name)).sort()).toEqual([
    'quorate_encrypted',
    'quorate_healthy',
    'quorate_is_leader',
    'quorate_is_member',
    'quorate_job_failed_runs',
    'quorate_raft_term',
    'quorate_replica_lag_entries',
    'quorate_replica_slow',
  ]);
});
