import { expect, test } from 'vitest';
import { textWidth } from './text-width.ts';

test.each([
  'espresso',
  'コーヒー',
  'パン・茶',
  'ｶﾌｪｵﾚｾｯﾄ',
  '커피우유',
  '☕❤️🇯🇵👩‍🍳',
  'cafe\u0301 olé',
])('%s takes eight columns', (text) => expect(textWidth(text)).toBe(8));
