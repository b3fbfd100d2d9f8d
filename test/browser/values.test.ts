import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from '../../dist/index.js';
import { SeededRandom, type Value } from '../../src/common/base/index.ts';
import { Program } from '../support/processes/program.ts';
import { seedsOr } from '../support/seeds.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { CHROMIUM, DESK, PHONE } from './browser.ts';
import { generateResult, LABEL_KINDS } from './generated-results.ts';
import { type StageNode, startNode } from './stage.ts';
import { Tab } from './tab.ts';

/* Tables and charts show the values that a query returns. */

const root = directoryForFile('browser-values');
let node: StageNode;
let database: ReturnType<typeof connect>;
let tab: Tab;

/** Keeps the labels of the axes, which exist only as pixels, from the last time that a canvas was drawn. */
const RECORD_LABELS = `{
  const { clearRect, fillText } = CanvasRenderingContext2D.prototype;
  CanvasRenderingContext2D.prototype.clearRect = function (...area) {
    this.canvas.labels = [];
    clearRect.apply(this, area);
  };
  CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
    const { actualBoundingBoxLeft: left, actualBoundingBoxRight: right } = this.measureText(text);
    const axis = this.textAlign === 'center' ? 'x' : 'y';
    this.canvas.labels.push({ axis, text, y, left: x - left, right: x + right });
    fillText.call(this, text, x, y);
  };
}`;

interface AxisLabel {
  readonly axis: 'x' | 'y';
  readonly text: string;
  readonly y: number;
  readonly left: number;
  readonly right: number;
}

async function launch(timezoneId: string): Promise<void> {
  tab = await Tab.launch(root, { timezoneId });
  await tab.page.addInitScript(RECORD_LABELS);
  await tab.page.goto(`${node.url}/dashboard/#/sql?database=app`);
}

async function close(): Promise<void> {
  await tab.close();
  expect(tab.faults).toEqual([]);
}

async function run(sql: string): Promise<void> {
  // After a space, the editor offers no completions, which could cover a button.
  await tab.type(`${sql} `);
  await tab.button('Run').click();
  await tab.page.locator('.result').getByTitle(sql, { exact: true }).waitFor();
  if (await tab.button('Table').isVisible()) await tab.button('Table').click();
}

async function chart(sql: string): Promise<void> {
  await run(sql);
  await tab.button('Chart').click();
}

/** Returns the cells of a table as the browser renders them, which is where white space would collapse. */
function shownRows(table: string): Promise<string[][]> {
  return tab.page.evaluate(
    `[...document.querySelectorAll('${table} tbody tr')].map((row) => [...row.querySelectorAll('td:not(.bar)')].map((cell) => cell.innerText))`,
  );
}

async function axisLabels(): Promise<Record<'x' | 'y', AxisLabel[]>> {
  const drawn = (): Promise<AxisLabel[]> =>
    tab.page.evaluate("document.querySelector('.result canvas')?.labels ?? []");
  await expect.poll(drawn).not.toEqual([]);
  const labels = await drawn();
  const width = Number(await tab.page.locator('.result canvas').getAttribute('width'));
  expect(labels.filter(({ left, right }) => left < 0 || right > width)).toEqual([]);
  const of = (name: string): AxisLabel[] => labels.filter(({ axis }) => axis === name);
  return { x: of('x'), y: of('y') };
}

async function keepInBothThemes(name: string): Promise<void> {
  for (const colorScheme of ['dark', 'light'] as const) {
    await tab.page.emulateMedia({ colorScheme });
    await tab.keep(`values-${name}-${colorScheme}`);
  }
}

/** Returns a value in full, as SQLite's literals write it, but a string without quotes. */
function written(value: Value): string {
  if (value instanceof Uint8Array) return `x'${Buffer.from(value).toString('hex')}'`;
  if (typeof value === 'number' && Number.isInteger(value)) return `${value}.0`;
  return value === null ? 'NULL' : String(value);
}

/** A cell shows its whole value, or whole characters from its beginning and then an ellipsis. */
function expectCell(shown: string, value: Value): void {
  const whole = written(value);
  const [beginning, note] = shown.replaceAll('↵', '\n').replaceAll('⇥', '\t').split('…');
  if (note === undefined) {
    expect(beginning).toBe(whole);
    return;
  }
  const ends = [...new Intl.Segmenter().segment(whole)].map(({ index }) => index);
  expect(beginning).toBe(whole.slice(0, beginning.length));
  expect(ends).toContain(beginning.length);
}

async function expectRows(table: string, rows: readonly (readonly Value[])[]): Promise<void> {
  const shown = await shownRows(table);
  expect(shown.map(({ length }) => length)).toEqual(rows.map(({ length }) => length));
  for (const [row, values] of rows.entries())
    for (const [at, value] of values.entries()) expectCell(shown[row][at], value);
}

async function expectBars(rows: readonly (readonly Value[])[], at: number): Promise<void> {
  const widths: number[] = await tab.page.evaluate(
    `[...document.querySelectorAll('.bars tbody tr')].map((row) => parseFloat(row.querySelectorAll('.bar')[${at - 1}].querySelector('b')?.style.width ?? -1))`,
  );
  const most = Math.max(...rows.map((row) => Math.abs(Number(row[at]))));
  for (const [index, row] of rows.entries()) {
    const expected = row[at] === null ? -1 : (100 * Math.abs(Number(row[at]))) / most;
    expect(widths[index]).toBeCloseTo(expected, 2);
  }
}

async function expectLines(rows: readonly (readonly Value[])[]): Promise<void> {
  const { x, y } = await axisLabels();
  expect(x.length).toBeGreaterThan(1);
  for (const [at, { text, left }] of x.entries()) {
    expect(rows.map(([label]) => written(label))).toContain(text);
    expect(left).toBeGreaterThan(x[at - 1]?.right ?? 0);
  }
  // Labels that were rounded would not be evenly spaced.
  const ticks = y.map(({ text }) => Number(text.replaceAll(',', '')));
  expect(new Set(ticks).size).toBeGreaterThan(2);
  for (const [at, tick] of ticks.entries())
    expect((tick - ticks[0]) / (ticks[1] - ticks[0])).toBeCloseTo(at, 6);
  const plot = tab.page.locator('.result .u-over');
  const { width = 0 } = (await plot.boundingBox()) ?? {};
  for (const [at, row] of rows.entries()) {
    await plot.hover({ position: { x: 1 + ((width - 2) * at) / (rows.length - 1), y: 50 } });
    const caption = () => tab.page.locator('.result figcaption b').allInnerTexts();
    await expect.poll(caption, { timeout: 5_000 }).toEqual(row.map(written));
  }
}

describe.skipIf(CHROMIUM === undefined)('in a browser', () => {
  beforeAll(async () => {
    node = await startNode(join(root, 'node'));
    database = connect({ servers: [node.address], database: 'app', integers: 'bigint' });
    await database.execute('CREATE TABLE report (seed, c0, c1, c2, c3, c4)');
  });

  afterAll(async () => {
    await database?.close();
    await Program.killAll();
  });

  describe.each(['America/Los_Angeles', 'Asia/Tokyo'])('in the time zone %s', (timeZone) => {
    beforeAll(() => launch(timeZone));
    afterAll(close);

    test.each(seedsOr(LABEL_KINDS))('table and chart show the rows of seed %i', async (seed) => {
      const { rows, measures, isIncreasing } = generateResult(seed, new SeededRandom(seed));
      const columns = rows[0].map((_, at) => `c${at}`).join(', ');
      // A bound number without a fraction would be stored as an integer.
      const insert = (row: readonly Value[]): string =>
        `INSERT INTO report (seed, ${columns}) VALUES (${seed}, ${row.map((value) => (typeof value === 'number' ? 'CAST(? AS REAL)' : '?'))})`;
      await database.batch([
        'DELETE FROM report',
        ...rows.map((row) => [insert(row), row] as const),
      ]);
      await run(`SELECT ${columns} FROM report WHERE seed = ${seed}`);
      await expectRows('.result', rows);
      await tab.button('Chart').click();
      const isExact = (value: Value): boolean => Number(value) <= Number.MAX_SAFE_INTEGER;
      if (isIncreasing && rows.every((row) => measures.every((at) => isExact(row[at])))) {
        await expectLines(rows.map((row) => [0, ...measures].map((at) => row[at])));
      } else {
        await expectRows('.bars', rows);
        for (const at of measures) await expectBars(rows, at);
      }
    });
  });

  describe('west of UTC', () => {
    beforeAll(() => launch('America/Los_Angeles'));
    afterAll(close);

    test('bars have whole labels and exact values, in each numeric column', async () => {
      const label =
        'A long name of a product, which differs from the next one only at its very end:';
      await chart(`SELECT column1 AS product, column2 AS price, column3 AS sold FROM (VALUES
        ('${label} red', 0.04, 9007199254740993), ('${label} blue', 19.99, NULL), (NULL, -7.5, 0))`);
      expect(await shownRows('.bars')).toEqual([
        [`${label} red`, '0.04', '9007199254740993'],
        [`${label} blue`, '19.99', 'NULL'],
        ['NULL', '-7.5', '0'],
      ]);
      const isCut =
        "[...document.querySelectorAll('.bars td')].some((td) => td.scrollWidth > td.clientWidth)";
      expect(await tab.page.evaluate(isCut)).toBe(false);
      await keepInBothThemes('bars');
    });

    test.each([
      ['years', ['2023', '2024', '2025'], '2023), (2024), (2025'],
      ['days', ['2026-01-01', '2026-01-02'], "'2026-01-01'), ('2026-01-02'"],
      [
        'hours',
        ['2026-03-08 02:30', '2026-03-08 03:00', '2026-03-08 03:30'],
        "'2026-03-08 02:30'), ('2026-03-08 03:00'), ('2026-03-08 03:30'",
      ],
    ])('an axis of %s is labelled as the query wrote them', async (_, labels, values) => {
      await chart(`SELECT column1, 0.04 FROM (VALUES (${values}))`);
      expect((await axisLabels()).x.map(({ text }) => text)).toEqual(labels);
    });

    test('a line chart names the columns that it leaves out', async () => {
      await chart(`WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 89)
        SELECT date('2026-01-01', i || ' days') AS day, i * 1e5 AS a, iif(i % 9 IN (1, 3), NULL, 4e6 + i % 7 * 2e5) AS b,
        1e6 AS c, 2e6 AS d, 3e6 AS e, -1e6 AS f, 7 AS g, 8 AS h FROM n`);
      await tab.page.getByText('Not drawn: g, h').waitFor();
      await axisLabels();
      await keepInBothThemes('lines');
    });

    test('a table keeps white space and emoji, and marks only what it has cut', async () => {
      const start = 'x'.repeat(59);
      await run(`SELECT 'a  b' || char(9) || 'c ' AS text, '${start}👍🏽' AS emoji, x'00ff' AS whole
        UNION ALL SELECT 'two' || char(10) || 'lines', '', zeroblob(3000)`);
      expect(await shownRows('.result')).toEqual([
        ['a  b⇥c ', `${start}…`, "x'00ff'"],
        ['two↵lines', '', `x'${'0'.repeat(34)}… 3,000 bytes`],
      ]);
      await keepInBothThemes('table');
    });

    test.each([
      ['zeroblob(64)', `x'${'00'.repeat(64)}'`, '64 bytes'],
      ['zeroblob(65)', `x'${'00'.repeat(64)}…`, 'Truncated: the whole value has 65 bytes'],
      ["'a' || char(10) || '  b'", 'a\n  b', '5 characters'],
      [
        "'a' || replace(hex(zeroblob(9000)), '00', '😀')",
        `a${'😀'.repeat(8_191)}…`,
        'Truncated: the whole value has 9,001 characters',
      ],
    ])('%s expands inside the window', async (expression, text, note) => {
      await run(`WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 40)
        SELECT ${expression} AS value FROM n`);
      for (const window of [PHONE, DESK]) {
        await tab.page.setViewportSize(window);
        await tab.page.getByTitle('Expand this value').first().click();
        const dialog = tab.page.getByRole('dialog');
        expect(await dialog.locator('pre').innerText()).toBe(text);
        await dialog.getByText(note, { exact: true }).waitFor();
        const { x = -1, y = -1, width = 0, height = 0 } = (await dialog.boundingBox()) ?? {};
        expect(
          Math.min(x, y, window.width - x - width, window.height - y - height),
        ).toBeGreaterThan(0);
        if (note.includes('65')) await keepInBothThemes(`expanded-${window.width}`);
        await tab.button('Close').click();
      }
    });

    test('statements that differ only after a long list of columns are told apart', async () => {
      const columns = Array.from({ length: 100 }, (_, i) => `"report"."c1" AS "report_field_${i}"`);
      const select = `SELECT ${columns.join(', ')} FROM report`;
      // Statements are sampled, so they run until both have been seen.
      const runAndList = async (): Promise<string[]> => {
        for (const column of ['c2', 'c3']) await database.query(`${select} WHERE ${column} = 1`);
        return tab.page.getByRole('link', { name: /report_field_0/ }).allInnerTexts();
      };
      await tab.open('Activity');
      const endings = async () => (await runAndList()).map((sql) => sql.slice(-12)).sort();
      await expect.poll(endings).toEqual(['WHERE c2 = ?', 'WHERE c3 = ?']);
      await keepInBothThemes('statements');
      await tab.page.getByRole('link', { name: /WHERE c2 = \?$/ }).click();
      await tab.page.getByText('SCAN report').waitFor();
    });
  });
});
