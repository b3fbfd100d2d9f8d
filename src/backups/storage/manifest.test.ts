import { expect, test } from 'vitest';
import { parseBackupName } from '../../common/base/index.ts';
import { backupName, fileNames, type Manifest, manifestText, parseManifest } from './manifest.ts';

const MANIFEST: Manifest = {
  time: Date.UTC(2026, 11, 20, 14, 0, 5),
  period: Date.UTC(2026, 11, 20, 14),
  index: 1734,
  cluster: 'k3f9x2ab',
  node: 'n1:9001',
  databases: [{ name: 'app', file: 'app.sqlite', bytes: 8192, sha256: 'a'.repeat(64) }],
};

test('a name contains time, index and cluster', () => {
  const name = backupName(MANIFEST);
  expect(name).toBe('2026-12-20T140005Z-1734-k3f9x2ab');
  expect(parseBackupName(name)).toEqual({ time: MANIFEST.time, index: 1734, cluster: 'k3f9x2ab' });
  for (const other of ['', 'app.sqlite', `${name}.partial`, '2026-13-40T250005Z-1-x']) {
    expect(parseBackupName(other)).toBeUndefined();
  }
});

test('each database has a separate file, whatever its name', () => {
  const names = ['app', 'App', 'my db/../ü', 'my_db_.._?', '.hidden', '.partial', 'x'.repeat(300)];
  const files = [...fileNames(names).values()];
  expect(new Set(files.map((file) => file.toLowerCase())).size).toBe(names.length);
  for (const file of files) expect(file).toMatch(/^[A-Za-z0-9_-][A-Za-z0-9._-]{0,110}\.sqlite$/);
});

test('manifests of earlier releases are read', () => {
  const databases = `[{"name": "my db", "file": "my_db.sqlite", "bytes": 8192, "sha256": "${'a'.repeat(64)}"}]`;
  const first = `"format": 1, "time": "2026-12-20T14:00:05.000Z", "period": "2026-12-20T14:00:00.000Z",
    "index": 1734, "cluster": "k3f9x2ab", "node": "n1:9001", "databases": ${databases}`;
  const expected = { ...MANIFEST, databases: JSON.parse(databases) };
  expect(parseManifest(`{${first}}`, 'here')).toEqual(expected);
  // A restored cluster counts its entries from the time of the restore.
  for (const logAfter of [0, 1_797_775_205_000]) {
    const text = `{${first}, "logAfter": ${logAfter}}`;
    expect(parseManifest(text, 'here')).toEqual({ ...expected, logAfter });
  }
});

test('a manifest is read as it was written, and anything else is refused', () => {
  expect(parseManifest(manifestText(MANIFEST), 'here')).toEqual(MANIFEST);
  const withDeleted = { ...MANIFEST, deleted: ['gone'] };
  expect(parseManifest(manifestText(withDeleted), 'here')).toEqual(withDeleted);
  const values = JSON.parse(manifestText(MANIFEST));
  const [database] = values.databases;
  const wrong = {
    'not valid JSON': '{"format": 1,',
    'newer version': JSON.stringify({ ...values, format: 2 }),
    'not a valid backup manifest': JSON.stringify({
      ...values,
      databases: [{ ...database, file: '../../etc/passwd' }],
    }),
  };
  for (const [reason, text] of Object.entries(wrong)) {
    expect(() => parseManifest(text, 'here')).toThrow(reason);
  }
});
