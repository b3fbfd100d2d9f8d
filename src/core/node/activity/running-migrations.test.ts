import { expect, test } from 'vitest';
import { TestClock } from '../../../../test/fakes/test-clock.ts';
import type { PhaseReport } from '../../machine/index.ts';
import type { NodeContext } from '../context.ts';
import { RunningMigrations } from './running-migrations.ts';
import { Trail } from './trail.ts';

function node() {
  const clock = new TestClock();
  const lines: string[] = [];
  const trails = [new Trail(1, 'app')];
  const logger = (level: string, message: string) => lines.push(`${level}: ${message}`);
  const context = { options: { clock, logger, address: 'n1' } } as unknown as NodeContext;
  const migrations = new RunningMigrations(context, () => trails);
  const note = (doing: PhaseReport['doing']): void => {
    const where = { request: 1, session: 0, database: 'app', namespace: 'app', name: '2_rank' };
    migrations.note({ kind: 'migration-phase', ...where, doing }, trails[0]);
  };
  return { clock, lines, trails, migrations, note };
}

test('a long phase is logged every ten seconds until its request ends, and once a minute as a warning', async () => {
  const { clock, lines, trails, migrations, note } = node();
  note({ phase: 'dry run', progress: 'statement 1 of 2', isBatch: false });
  await clock.advance(15_000);
  note({ phase: 'dry run', progress: 'statement 2 of 2', isBatch: false });
  await clock.advance(50_000);
  expect(migrations.list()).toMatchObject([{ phase: 'dry run', ageMs: 65_000, idleMs: 0 }]);
  trails.pop();
  await clock.advance(60_000);
  expect(migrations.list()).toEqual([]);
  expect([lines.length, lines[0], lines[5]]).toEqual([
    6,
    'info: migration 2_rank is still running: dry run for 10 s: statement 1 of 2',
    'warn: migration 2_rank is still running: dry run for 1 min 0 s: statement 2 of 2',
  ]);
});

test('batches are listed between their requests, until they fail or have stopped coming', async () => {
  const { clock, trails, migrations, note } = node();
  const batch = (phase: string): void => note({ phase, progress: '', isBatch: true });
  trails.pop();
  batch('copying');
  await clock.advance(3_000);
  batch('copying');
  await clock.advance(1_000);
  expect(migrations.list()).toMatchObject([{ phase: 'copying', ageMs: 4_000, idleMs: 1_000 }]);
  batch('comparing');
  expect(migrations.list()).toMatchObject([{ phase: 'comparing', ageMs: 0 }]);
  note(undefined);
  expect(migrations.list()).toEqual([]);
  batch('copying');
  await clock.advance(61_000);
  expect(migrations.list()).toEqual([]);
});
