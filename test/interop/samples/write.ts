// Writes the samples that testdata/releases lacks: npm run samples [-- RELEASE...]
import './anonymous-host.mjs';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import {
  buildRelease,
  RELEASE_NAMES,
  RELEASES,
  type ReleaseName,
  succeed,
} from '../earlier-releases.ts';
import { CLUSTER, ENCRYPTED, PLAIN } from './directories.ts';
import { DROP_IN, FEATURES } from './features.ts';
import { MIGRATIONS, ONLINE_INDEX } from './migrations.ts';
import { archiveOf, releasesWith, type Sample } from './sample.ts';
import { SampleWriter } from './sample-writer.ts';

const SAMPLES = [PLAIN, ENCRYPTED, CLUSTER, MIGRATIONS, ONLINE_INDEX, FEATURES, DROP_IN];

async function store(sample: Sample, writer: SampleWriter): Promise<void> {
  mkdirSync(writer.folder);
  try {
    await sample.write(writer);
  } finally {
    await writer.kill();
  }
  const archive = archiveOf(writer.name, sample);
  mkdirSync(dirname(archive), { recursive: true });
  // A killed node's claim file names this machine, and on any other one it would delay each start.
  const options = ['--exclude=quorate-lock-*', '--sort=name', '--owner=0', '--group=0', '--sparse'];
  await succeed(['tar', ...options, '-cJf', `${archive}.partial`, '-C', writer.folder, '.']);
  renameSync(`${archive}.partial`, archive);
  console.log(archive);
}

async function writeMissing(name: ReleaseName): Promise<void> {
  const missing = SAMPLES.filter(
    (sample) => releasesWith(sample).includes(name) && !existsSync(archiveOf(name, sample)),
  );
  if (missing.length === 0) return;
  const work = mkdtempSync(join(tmpdir(), 'quorate-samples-'));
  try {
    const release = await buildRelease(RELEASES[name], join(work, 'release'));
    for (const sample of missing) {
      await store(sample, new SampleWriter(name, release, join(work, sample.name)));
    }
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

process.env.NODE_OPTIONS = `--import=${new URL('anonymous-host.mjs', import.meta.url)}`;
const asked = process.argv.slice(2);
for (const name of RELEASE_NAMES) {
  if (asked.length === 0 || asked.includes(name)) await writeMissing(name);
}
// The clients of some releases go on looking for their killed node.
process.exit();
