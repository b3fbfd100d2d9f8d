// Deliberate bugs in the data on disk.

/** @type {import('./catalogue.js').Mutant[]} */
export const log = [
  {
    name: 'reads-a-segment-as-it-was-before-a-truncation',
    rule: 'R10',
    patches: [
      [
        'core/log/writing/entry-reader.ts',
        'cached?.truncations === this.#segments.truncations &&',
        'cached !== undefined &&',
      ],
    ],
    directed: [
      'core/log/writing/entry-reader.test.ts',
      'are the new ones after a truncation has replaced the old ones',
    ],
  },
  {
    name: 'entries-acknowledged-before-sync',
    rule: 'L1',
    profiles: ['disk', 'mixed'],
    patches: [
      [
        'core/log/writing/segment-writer.ts',
        'await segment.file.writeDurable(segment.usedBytes, chunks);',
        'await segment.file.write(segment.usedBytes, chunks);',
      ],
    ],
  },
  {
    name: 'acknowledged-when-handed-to-the-disk',
    rule: 'N6',
    patches: [
      [
        'core/node/consensus.ts',
        'this.#persisted\n      .then(done, (error',
        'Promise.race([this.#persisted, Promise.resolve()])\n      .then(done, (error',
      ],
    ],
  },
  {
    name: 'metadata-not-synced',
    rule: 'DBA',
    profiles: ['disk', 'mixed'],
    patches: [
      ['core/log/files/whole-file.ts', 'file.writeDurable(0, [bytes])', 'file.write(0, [bytes])'],
    ],
  },
  {
    name: 'new-file-without-directory-sync',
    rule: 'DBA',
    profiles: ['disk', 'mixed'],
    patches: [
      [
        'core/log/files/whole-file.ts',
        'await disk.rename(TEMPORARY_PREFIX + name, name, waitMs);\n  await disk.syncDirectory();',
        'await disk.rename(TEMPORARY_PREFIX + name, name, waitMs);',
      ],
    ],
  },
  {
    name: 'snapshot-not-synced',
    rule: 'L2',
    profiles: ['disk', 'mixed'],
    patches: [
      [
        'core/log/writing/snapshot-store.ts',
        "await this.#file.sync();\n    this.#state = 'finished';",
        "this.#state = 'finished';",
      ],
    ],
    fallback: ['core/log/held-files.test.ts', 'loses nothing in a power loss'],
  },
  {
    name: 'floor-not-lowered-before-truncation',
    rule: 'L7',
    profiles: ['disk', 'mixed'],
    patches: [
      [
        'core/log/durable-log.ts',
        'await this.#floor.lower({ ...end, metadata: this.#metadata });\n    await this.#truncate(operation.from);',
        'await this.#truncate(operation.from);\n    if (end.index < 0) await this.#floor.lower({ ...end, metadata: this.#metadata });',
      ],
    ],
    fallback: ['core/log/crash.long.test.ts', 'every disk call of every scenario fails'],
  },
  {
    name: 'unfinished-writes-stay-undurable',
    rule: 'L9',
    profiles: ['disk', 'mixed'],
    patches: [
      [
        'core/log/loading/load-directory.ts',
        '.filter(({ sizeBytes }) => sizeBytes > 0);\n  return {',
        '.filter(({ sizeBytes }) => sizeBytes > 0 && sizeBytes < 0);\n  return {',
      ],
    ],
    fallback: ['core/log/crash.long.test.ts', 'every disk call of every scenario fails'],
  },
];
