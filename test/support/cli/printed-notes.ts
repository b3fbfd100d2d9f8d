import { afterAll, beforeEach, vi } from 'vitest';

/** Returns the list of what the running test has printed with `console.error`. It is emptied before each test of the calling file. */
export function printedNotes(): readonly string[] {
  const notes: string[] = [];
  beforeEach(() => {
    notes.length = 0;
    vi.spyOn(console, 'error').mockImplementation((text) => void notes.push(String(text)));
  });
  afterAll(() => void vi.restoreAllMocks());
  return notes;
}
