import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { REPLACEMENT_ADVICE } from './replacement-advice.ts';

const DESTROYS =
  /\b(empty|delete|remove|wipe|erase)\s+(this|that|the|its|their|your)\s+(old |data |whole )*director(y|ies)\b/gi;

function textsBelow(directory: string, ending: RegExp): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => ending.test(name) && !name.endsWith('.test.ts'))
    .map((name) => join(directory, name));
}

test('no text tells anybody to destroy a data directory without saying in the same sentence when that is safe', () => {
  expect('stop it, empty its directory and start').toMatch(DESTROYS);
  const files = [
    'README.md',
    ...textsBelow('src', /\.ts$/),
    ...textsBelow('docs', /^(?!spec).*\.md$/),
  ];
  const found = files.flatMap((file) => {
    const text = readFileSync(file, 'utf8').replaceAll(/'\s*\+\s*['`]|`\s*\+\s*['`]/g, '');
    const sentences = text.split(/[.:;]\s|\n\n/).filter((sentence) => sentence.match(DESTROYS));
    return sentences
      .filter(
        (sentence) => !/only when|when you miss nothing|\bnever\b|do not delete/i.test(sentence),
      )
      .map((sentence) => `${file}: ${sentence.trim()}`);
  });
  expect(found).toEqual([]);
});

test('the advice for replacing a member never tells an operator to delete the only copy of the data', () => {
  expect(REPLACEMENT_ADVICE).toMatch(/If the other members have a leader.*rename its data dir/);
  expect(REPLACEMENT_ADVICE).toMatch(/no leader.*leave the directory as it is/);
});
