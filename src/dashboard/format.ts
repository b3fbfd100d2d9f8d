import { sizeText } from '../common/base/public.ts';
import type { Cell } from './public.ts';

export function bytesText(bytes: number | undefined): string {
  return bytes === undefined ? '' : sizeText(bytes);
}

const WHOLE = new Intl.NumberFormat('en');
const SMALL = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });

/** Formats a count or a measurement, which may be rounded. It is not for the values of a query. */
export function numberText(value: number | undefined): string {
  if (value === undefined) return '';
  return Math.abs(value) < 10 ? SMALL.format(value) : WHOLE.format(Math.round(value));
}

/** Formats a count with its noun in the singular or plural, such as '1 table' or '2 tables'. */
export function countText(count: number, singular: string, plural = `${singular}s`): string {
  return `${numberText(count)} ${count === 1 ? singular : plural}`;
}

export function durationText(ms: number): string {
  if (ms < 1_000) return `${numberText(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 3_600_000) return `${Math.round(ms / 60_000)} min`;
  if (ms < 172_800_000) return `${Math.round(ms / 3_600_000)} h`;
  return `${Math.round(ms / 86_400_000)} days`;
}

export function timeText(ms: number): string {
  const date = new Date(ms);
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? date.toLocaleTimeString() : date.toLocaleString();
}

const GRAPHEMES = new Intl.Segmenter();

/** Keeps about the first `head` and the last `tail` characters, with '…' between them. It splits no emoji or accent. */
export function abridged(text: string, head: number, tail = 0): string {
  if (text.length <= head + tail) return text;
  const graphemes = GRAPHEMES.segment(text);
  const boundary = (at: number): number => graphemes.containing(at)?.index ?? text.length;
  return `${text.slice(0, boundary(head))}…${text.slice(boundary(text.length - tail))}`;
}

export function textOf(cell: Cell = null): string {
  if (cell === null) return 'NULL';
  return typeof cell === 'object' ? cell.text : String(cell);
}
