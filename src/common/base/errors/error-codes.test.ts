import { readFileSync } from 'node:fs';
import { expect, expectTypeOf, test } from 'vitest';
import { QuorateError } from './error.ts';
import type { KnownErrorCode } from './error-codes.ts';
import { baseName } from './result-codes.ts';

const error = new QuorateError('TIMEOUT', 'too late');

test('the type of a code keeps its literals, so that editors can complete them', () => {
  // `Extract` would give `never` if the union had collapsed to `string`.
  expectTypeOf<Extract<QuorateError['code'], 'TIMEOUT'>>().toEqualTypeOf<'TIMEOUT'>();
  // @ts-expect-error: a misspelled code
  const misspelled: KnownErrorCode = 'TIME_OUT';
  expect(error.code).not.toBe(misspelled);
});

test('code that treats an error code as a string still compiles', () => {
  const text: string = error.code;
  let code = error.code;
  code = text.toLowerCase();
  const counts: Record<string, number> = { [error.code]: 1 };
  const shape: { code: string } = new QuorateError(code, 'any string is accepted');
  class ApplicationError extends QuorateError {
    override readonly code: string = 'MY_OWN';
  }
  const own: QuorateError = new ApplicationError('UNUSED', 'from a subclass');

  expect(error.code === 'OF_A_LATER_RELEASE').toBe(false);
  expect(own.code === 'MY_OWN').toBe(true);
  expect(['TIMEOUT'].includes(error.code)).toBe(true);
  expect(new Set<QuorateError['code']>([text]).has('TIMEOUT')).toBe(true);
  expect(counts[error.code]).toBe(1);
  expect(shape.code).toBe('timeout');
});

test('the type lists every primary result code with which SQLite can fail', () => {
  const source = readFileSync(new URL('error-codes.ts', import.meta.url), 'utf8');
  const NOTADB = 26;
  for (let code = 1; code <= NOTADB; code++) expect(source).toContain(`| '${baseName(code)}'`);
});
