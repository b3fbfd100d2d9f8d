import { expect, test } from 'vitest';
import type { NamespaceReport, SchemaEvent } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { defineMigrations, sqlMigration } from '../index.ts';
import {
  type CoordinatorState,
  initialState,
  type Notice,
  readinessOf,
  type TaskResult,
} from './coordinator-state.ts';
import { next } from './next.ts';

const LIST = defineMigrations({
  entries: [sqlMigration('0001', 'create table t (a)')],
  repeatable: ['create view if not exists v as select 1'],
});

function registered(report: Partial<NamespaceReport>): TaskResult {
  const fine = { namespace: 'app', version: 1, floor: 0, generation: 1, phase: 'idle' } as const;
  const namespaces = [{ ...fine, canServe: true, code: '', reason: '', pending: [], ...report }];
  return { kind: 'registered', registered: { declaration: 'd', namespaces } };
}

const BEHIND = registered({
  version: 0,
  generation: 0,
  canServe: false,
  code: 'SCHEMA_TOO_OLD',
  pending: ['0001'],
});
const CURRENT = registered({});
const SAME: TaskResult = { kind: 'compared', lists: undefined };
const HOOKED: TaskResult = { kind: 'hooked', refusal: undefined };
const SERVES: readonly TaskResult[] = [CURRENT, SAME, { kind: 'repeated' }, HOOKED];

function error(code: string): TaskResult {
  return { kind: 'error', error: new QuorateError(code, code) };
}

/** Feeds the inputs to a new coordinator, and returns the tasks that it has asked for and its events. */
function run(
  inputs: readonly (TaskResult | Notice)[],
  mode: CoordinatorState['mode'] = 'coordinate',
  list = LIST,
) {
  let state = initialState(mode, [list]);
  const tasks: string[] = [];
  const events: SchemaEvent['kind'][] = [];
  for (const input of inputs) {
    const before = { ...state, round: { ...state.round }, failures: new Map(state.failures) };
    const transition = next(state, input);
    expect(state, 'the old state is left as it was').toEqual(before);
    if (transition.state.task !== state.task) tasks.push(transition.state.task.kind);
    events.push(...transition.events.map(({ kind }) => kind));
    state = transition.state;
  }
  return { state, tasks: tasks.join(' '), events: events.join(' '), verdict: state.verdict.kind };
}

test('a round applies what is pending, then the repeatable SQL, and serves', () => {
  expect(run([BEHIND, { kind: 'migrated', by: 'self' }, ...SERVES])).toMatchObject({
    tasks: 'migrate register compare repeat hooks pause',
    events: 'registered registered serving',
    state: { applied: ['app 0001'], repeatable: 'done' },
  });
});

const MIGRATED: TaskResult = { kind: 'migrated', by: 'self' };
const FILES = ['0001', '0002', '0003'].map((name) =>
  sqlMigration(name, `create table t${name} (a)`),
);
const THREE = defineMigrations({ entries: FILES });
const AT_ONE = registered({ canServe: false, code: 'SCHEMA_TOO_OLD', pending: ['0002'] });

test('a new database gets consecutive files without a registration in between', () => {
  expect(run([BEHIND, MIGRATED, MIGRATED, MIGRATED], 'coordinate', THREE)).toMatchObject({
    tasks: 'migrate migrate migrate register',
    state: { applied: ['app 0001', 'app 0002', 'app 0003'] },
  });
});

test('it registers again if the database is in use, another has migrated it, or a contract is due', () => {
  const tasksOf = (inputs: readonly TaskResult[], list = THREE) =>
    run(inputs, 'coordinate', list).tasks;
  expect(tasksOf([AT_ONE, SAME, MIGRATED])).toBe('compare migrate register');
  expect(tasksOf([BEHIND, { kind: 'migrated', by: 'other' }])).toBe('migrate register');
  expect(tasksOf([BEHIND, { kind: 'migrated', by: 'image' }])).toBe('migrate register');
  const contract = sqlMigration('0001z', 'drop table t0001', { kind: 'contract' });
  const withContract = defineMigrations({ entries: FILES.toSpliced(1, 0, contract) });
  expect(tasksOf([BEHIND, MIGRATED], withContract)).toBe('migrate register');
});

test('a later file that fails is reported with the version before it, and not sent twice', () => {
  const inputs = [BEHIND, MIGRATED, error('MIGRATION_FAILED'), AT_ONE, SAME, HOOKED];
  expect(run(inputs, 'coordinate', THREE)).toMatchObject({
    tasks: 'migrate migrate register compare hooks pause',
    events: 'registered registered failed refused',
  });
});

test.each([
  ['MIGRATION_BLOCKED', 'migrate hooks check-readiness', 'registered blocked waiting'],
  ['MIGRATION_OUT_OF_ORDER', 'migrate hooks check-readiness', 'registered blocked waiting'],
  ['MIGRATION_FAILED', 'migrate hooks pause', 'registered failed refused'],
  ['DRIFT_DETECTED', 'migrate hooks pause', 'registered failed drift refused'],
])('the round goes on after a migration ends with %s', (code, tasks, events) => {
  expect(run([BEHIND, error(code), HOOKED])).toMatchObject({ tasks, events });
});

test('a rejected list is compared with the history once before it is refused', () => {
  const rejected = error('MIGRATION_OUT_OF_ORDER');
  expect(run([rejected, SAME])).toMatchObject({ tasks: 'compare pause', verdict: 'refused' });
  expect(run([rejected, { kind: 'compared', lists: [LIST] }, rejected])).toMatchObject({
    tasks: 'compare register pause',
    verdict: 'refused',
  });
});

test('an instance that serves stays ready without a leader, but not when it is fenced', () => {
  const woke: TaskResult = { kind: 'woke' };
  expect(readinessOf(run([...SERVES, woke, error('TIMEOUT')]).state).state).toBe('serving');
  const fenced = run([...SERVES, woke, error('SCHEMA_TOO_NEW'), SAME]);
  expect(fenced.events).toBe('registered serving fenced refused');
  expect(readinessOf(fenced.state)).toEqual({ state: 'not-ready', reason: 'SCHEMA_TOO_NEW' });
});

test('drift that keeps repeatable SQL from running does not stop the application', () => {
  expect(run([CURRENT, SAME, error('DRIFT_DETECTED')])).toMatchObject({
    verdict: 'serving',
    state: { repeatable: 'first' },
  });
});

test('a failure that may be older than a repair is ignored', () => {
  const repaired: Notice = { kind: 'repaired', key: 'app 0001' };
  expect(run([BEHIND, repaired, error('MIGRATION_STUCK'), HOOKED]).verdict).toBe('waiting');
});

test('other modes apply only what is asked for', () => {
  expect(run([BEHIND, HOOKED], 'wait')).toMatchObject({
    tasks: 'hooks check-readiness',
    verdict: 'waiting',
  });
  expect(run([BEHIND, HOOKED], 'require').verdict).toBe('refused');
  expect(run([{ kind: 'allowed', keys: ['app 0001'] }, BEHIND], 'wait').tasks).toBe('migrate');
});

test('a poke during a round is not lost', () => {
  expect(run(SERVES).state.task).toMatchObject({ kind: 'pause', ms: 5000 });
  expect(run([{ kind: 'poked' }, ...SERVES]).state.task).toMatchObject({ kind: 'pause', ms: 20 });
});
