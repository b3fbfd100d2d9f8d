// Bugs in scheduled backups, and in what the status says about them.
const ARCHIVER = 'backups/schedule/log-archiver.ts';
const SUPERVISOR = 'backups/schedule/log-supervisor.ts';
const TASK = 'backups/schedule/backup-task.ts';
const RETENTION = 'backups/schedule/retention.ts';
const SIMULATED = 'proof/sim/backups/backups.long.test.ts';
const FULL = [SIMULATED, 'a full bucket is reported'];
const RECOVERY = [SIMULATED, 'half a minute of a recovery'];
const BUSY = [SIMULATED, 'made during writes'];
const LOST_REQUEST = ['backups/storage/s3-client.long.test.ts', 'a lost request'];
const UPLOAD = [SIMULATED, 'that the server has not finished'];

/** @type {import('./catalogue.js').Mutant[]} */
export const backups = [
  {
    // The archiver forgets the name of its last stored file, takes it for another member's, and stops without a word.
    name: 'backups-report-only-what-the-archiver-notices',
    rule: 'LAG',
    patches: [
      [
        ARCHIVER,
        'this.#names.add(name);',
        'this.#names = new Set([...this.#names, name].slice(-2));',
      ],
      [ARCHIVER, ' && !this.problem)', ')'],
      [
        SUPERVISOR,
        'const isLate = lagMs > LAG_MAX_MS;',
        'const isLate = lagMs > LAG_MAX_MS && this.isArchiving;',
      ],
    ],
    directed: FULL,
  },
  {
    name: 'backups-apply-a-delta-twice',
    rule: 'BASE',
    patches: [['backups/schedule/make-backup.ts', 'index: indexes[i],', 'index: start?.last,']],
    directed: BUSY,
  },
  {
    name: 'backups-forget-a-database-deleted-before-the-listing',
    rule: 'BASE',
    patches: [['backups/schedule/make-backup.ts', 'start?.databases ?? []', '[]']],
    directed: BUSY,
  },
  {
    name: 'backups-count-an-unfinished-upload',
    rule: 'KEPT',
    patches: [
      [
        'backups/storage/s3-client.ts',
        "hasDocument('CompleteMultipartUploadResult')",
        '() => true',
      ],
    ],
    directed: UPLOAD,
  },
  {
    name: 'backups-wait-ten-minutes-after-a-gap',
    rule: 'GAP',
    patches: [
      [
        TASK,
        'this.#toReplace === last.name',
        'this.#toReplace === last.name && now - timeOfBackup(last.name) >= 600_000',
      ],
    ],
    directed: RECOVERY,
  },
  {
    name: 'backups-count-a-log-file-before-it-is-written',
    rule: 'SAVED',
    patches: [
      [ARCHIVER, 'this.#names.add(name);', 'this.#names.add(name);\n    this.shipped = file.last;'],
    ],
    directed: FULL,
  },
  {
    name: 'backups-measure-the-lag-by-the-archiver',
    rule: 'LAG',
    patches: [
      [
        SUPERVISOR,
        'if (this.#applied.index <= saved) return 0;',
        'if (this.#applied.index <= saved || this.isArchiving) return 0;',
      ],
    ],
    directed: FULL,
  },
  {
    name: 'backups-trust-an-object-whose-tag-has-changed',
    rule: 'INTACT',
    patches: [
      ['backups/storage/s3-storage.ts', 'tag === this.#written.get(key)', 'this.#written.has(key)'],
    ],
    directed: [SIMULATED, 'a damaged file is reported'],
  },
  {
    name: 'backups-date-a-backlog-by-its-arrival',
    rule: 'WHEN',
    patches: [['core/node/committed-log.ts', 'time - since > LATE_RUN_MS', 'false']],
    directed: [SIMULATED, 'a restart has lost the times'],
  },
  {
    name: 'backups-restore-a-second-too-little',
    rule: 'WHEN',
    patches: [
      ['backups/restore/commit-time-cut.ts', 'commitMs <= at ||', 'commitMs <= at - 1_000 ||'],
    ],
    directed: [SIMULATED, 'with commit times'],
  },
  {
    name: 'backups-trust-a-clock-that-was-ahead',
    rule: 'WHEN',
    patches: [['backups/restore/commit-time-cut.ts', 'shown >= included.time || ', '']],
    directed: ['backups/restore/commit-time-cut.test.ts', 'far ahead'],
  },
  {
    name: 'backups-continue-another-history',
    rule: 'LINE',
    patches: [
      [
        'backups/schedule/history-verdict.ts',
        "WORST_FIRST.find((each) => verdicts.includes(each)) ?? 'own'",
        "WORST_FIRST.find(() => false) ?? 'own'",
      ],
    ],
    directed: [SIMULATED, 'all hosts are reverted'],
  },
  {
    name: 'backups-remove-the-old-one-first',
    rule: 'KEPT',
    patches: [[RETENTION, 'own.filter(({ files }) => files.has(MANIFEST))', 'own.slice(0, 0)']],
    directed: RECOVERY,
  },
  {
    name: 'backups-remove-a-log-that-reaches-further',
    rule: 'KEPT',
    patches: [[RETENTION, 'last > reached', 'last < 0']],
    directed: ['backups/schedule/retention.test.ts', 'while its log reaches further'],
  },
  {
    name: 'backups-remove-the-manifest-first',
    rule: 'TIDY',
    patches: [[RETENTION, 'for (const step of steps)', 'for (const step of steps.reverse())']],
    directed: ['backups/schedule/retention.test.ts', 'the copy of a deleted database goes'],
  },
  {
    name: 'backups-choose-an-earlier-log-by-its-date',
    rule: 'SAVED',
    patches: [['backups/restore/proven-log.ts', 'hasProof || isTrusted', 'hasProof && isTrusted']],
    directed: ['backups/restore/proven-log.test.ts', 'entries decide'],
  },
  {
    name: 'backups-ignore-an-unrecorded-one',
    rule: 'NEWEST',
    patches: [[TASK, ' || this.#newest.toReplace === name', '']],
    directed: [SIMULATED, 'died before recording'],
  },
  {
    name: 'backups-let-an-idle-line-look-abandoned',
    rule: 'LINE',
    patches: [['backups/schedule/line-watch.ts', 'if (looksUnused) {', 'if (false) {']],
    directed: [SIMULATED, 'a started copy'],
  },
  {
    name: 'backups-delete-what-precedes-a-parting',
    rule: 'LINE',
    patches: [[RETENTION, 'return { ...ONLY_LINE, sharedUpTo };', 'return ONLY_LINE;']],
    directed: [SIMULATED, 'an up-to-date copy'],
  },
  {
    name: 'backups-count-each-change-of-the-clock',
    rule: 'KEPT',
    patches: [[TASK, 'isCausedByClock(period, earlier)', 'isCausedByClock(period, [])']],
    directed: [SIMULATED, 'the days that retention keeps'],
  },
  {
    name: 'backups-stop-without-the-last-writes',
    rule: 'FINAL',
    patches: [['backups/schedule/final-archive.ts', 'recorded, status.applied)', 'recorded, 0)']],
    directed: [SIMULATED, 'runs only briefly'],
  },
  {
    name: 'backups-forget-a-recovery',
    rule: 'LINE',
    patches: [
      ['backups/schedule/history-check.ts', 'recoveredAt ?? this.#recoveredAt', 'recoveredAt ?? 0'],
    ],
    directed: ['backups/schedule/history-check.test.ts', 'a recovery is remembered'],
  },
  {
    name: 'backups-forget-a-staged-log-file',
    rule: 'LINE',
    patches: [[SUPERVISOR, 'staged.last > manifest.index', 'staged.last < 0']],
    directed: ['backups/schedule/log-supervisor.test.ts', 'published with its backup'],
  },
  {
    name: 'backups-blame-the-destination-during-a-check',
    rule: 'INTACT',
    patches: [[SUPERVISOR, 'this.#checked === this.#newest', 'this.#checked !== null']],
    directed: ['backups/schedule/log-supervisor.test.ts', 'not called slow'],
  },
  {
    name: 'backups-remove-a-later-one-with-an-earlier-date',
    rule: 'KEPT',
    patches: [
      [
        RETENTION,
        'own.slice(0, own.indexOf(replacement))',
        'own.filter(({ index, time }) => index < newest.index || time < newest.time)',
      ],
    ],
    directed: ['backups/storage/catalogue.test.ts', 'always including the new one'],
  },
  {
    name: 'backups-need-the-previous-manifest',
    rule: 'SAVED',
    patches: [
      [
        'backups/restore/restore-point.ts',
        "load(previous).catch(ignore('BACKUP_DAMAGED'))",
        'load(previous)',
      ],
    ],
    directed: ['backups/restore/restore-point.test.ts', 'previous manifest is damaged'],
  },
  {
    name: 'backups-trust-the-date-of-a-late-file',
    rule: 'WHEN',
    patches: [
      [
        'backups/restore/commit-time-cut.ts',
        '? 0 : earliestTime(last.run)',
        '? included.time : earliestTime(last.run)',
      ],
    ],
    directed: ['backups/restore/commit-time-cut.test.ts', 'archived late does not pass'],
  },
  {
    name: 'backups-trust-a-file-dated-across-a-clock-change',
    rule: 'WHEN',
    patches: [
      [
        'backups/restore/commit-time-cut.ts',
        '? 0 : earliestTime(last.run)',
        '? earliestTime(last.run) : 0',
      ],
    ],
    directed: ['backups/restore/commit-time-cut.test.ts', 'corrected during the delay'],
  },
  {
    name: 'backups-skip-an-earlier-log-with-old-dates',
    rule: 'SAVED',
    patches: [
      [
        'backups/storage/log-files.ts',
        '...own, ...earlier',
        '...own, ...earlier.filter(({ time }) => time >= manifest.time - 10_000)',
      ],
    ],
    directed: ['backups/storage/log-files.test.ts', 'goes on in an earlier folder'],
  },
  {
    name: 'backups-restore-later-writes-without-a-note',
    rule: 'WHEN',
    patches: [
      [
        'backups/stored/restore/undated-log-point.ts',
        'may contain writes from after',
        'may end before',
      ],
    ],
    directed: [SIMULATED, 'all dates are from a slow clock'],
  },
  {
    name: 'backups-end-before-the-time-without-a-note',
    rule: 'WHEN',
    patches: [
      ['backups/restore/log-point.ts', 'at > latestDate(backup)', 'at < 0'],
      ['backups/restore/log-point.ts', 'at - stop.time > LONG', '0 > LONG'],
    ],
    directed: ['backups/restore/commit-time-cut.test.ts', 'after the end of the archive'],
  },
  {
    name: 'backups-pause-before-the-time-without-a-note',
    rule: 'WHEN',
    patches: [['backups/restore/log-point.ts', 'at - stop.time > LONG', '0 > LONG']],
    directed: [SIMULATED, 'a slow clock that is corrected later'],
  },
  {
    name: 'backups-drop-the-note-of-a-pause-for-another',
    rule: 'WHEN',
    patches: [
      ['backups/restore/log-point.ts', 'at - stop.time > LONG', '!note && at - stop.time > LONG'],
    ],
    directed: ['backups/restore/commit-time-cut.test.ts', 'has both notes'],
  },
  {
    name: 'backups-wait-minutes-for-a-lost-download',
    rule: 'LAG',
    patches: [
      [
        'backups/storage/s3-client.ts',
        'isStream: true,',
        'isStream: true, timeoutMs: LONG_REQUEST_MS,',
      ],
    ],
    directed: LOST_REQUEST,
  },
  {
    name: 'backups-count-a-small-jump-of-the-clock',
    rule: 'PERIOD',
    patches: [['backups/schedule/period-verdict.ts', ' - longestMs - secondMs', ' - longestMs']],
    directed: ['backups/schedule/period-verdict.test.ts', 'whatever the clock does'],
  },
  {
    name: 'backups-count-a-large-jump-of-the-clock',
    rule: 'PERIOD',
    patches: [['backups/schedule/period-verdict.ts', ' || stepMs > stepMsMax', '']],
    directed: ['backups/schedule/period-verdict.test.ts', 'a later wrong date'],
  },
  {
    name: 'backups-wait-minutes-to-join-a-few-parts',
    rule: 'LAG',
    patches: [
      ['backups/storage/s3-client.ts', 'Math.min(LONG_REQUEST_MS,', 'Math.max(LONG_REQUEST_MS,'],
    ],
    directed: LOST_REQUEST,
  },
  {
    name: 'backups-forget-an-unconfirmed-upload',
    rule: 'LINE',
    patches: [['backups/schedule/folder-proof.ts', 'own.archived, own.archiving', 'own.archived']],
    directed: [SIMULATED, 'after a kill during an upload'],
  },
  {
    name: 'backups-need-the-previous-log',
    rule: 'SAVED',
    patches: [
      [
        'backups/restore/restore-point.ts',
        'manifest.logAfter === undefined ? await earlier() : undefined',
        'await earlier()',
      ],
    ],
    directed: ['backups/restore/restore-point.test.ts', 'is restored by itself'],
  },
  {
    name: 'backups-record-the-time-of-a-proposed-write',
    rule: 'WHEN',
    patches: [
      [
        'core/node/log-format/log-format.ts',
        'stampCommitTime(command, this.#proposedMs);',
        'stampCommitTime(command, this.#proposedMs); this.sawCommand(command);',
      ],
    ],
    directed: ['core/node/log-format/log-format.long.test.ts', 'only proposed'],
  },
  {
    name: 'backups-remove-a-damaged-one-at-once',
    rule: 'KEPT',
    patches: [[RETENTION, '[...kept, ...damaged]', '[...kept, ...damaged.slice(0, 0)]']],
    directed: ['backups/schedule/retention.test.ts', 'stays for its usual time'],
  },
  {
    name: 'backups-remove-the-running-upload-of-a-copy',
    rule: 'LINE',
    patches: [[RETENTION, 'if (claimIndex === 0)', 'if (claimIndex >= 0)']],
    directed: ['backups/schedule/retention.test.ts', 'an upload beyond the claim stays'],
  },
  {
    name: 'backups-blame-a-clock-for-a-partition',
    rule: 'WHEN',
    patches: [
      ['backups/restore/commit-time-cut.ts', 'isNewer && since > 0', 'isNewer && since < 0'],
    ],
    directed: ['backups/restore/commit-time-cut.test.ts', 'its maker was cut off'],
  },
  {
    name: 'backups-take-a-truncated-file-for-encrypted',
    rule: 'INTACT',
    patches: [
      [
        'backups/schedule/missing-key.ts',
        'manifest !== undefined && isEncryptedBackup(manifest)',
        "manifest && folders.some(({ files }) => (files.get('a.sqlite') ?? 0) % 4096 > 0)",
      ],
    ],
    directed: [SIMULATED, 'a truncated database does not pass'],
  },
];
