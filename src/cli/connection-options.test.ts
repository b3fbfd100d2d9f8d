import { expect, test } from 'vitest';
import { CommandInput } from '../settings/command-input.ts';
import { connectionOf, connectionOrLocal } from './connection-options.ts';

const nothing = new CommandInput({});

test('reading commands without --servers use the node that `quorate start` runs; commands that change a cluster must name it', () => {
  expect(connectionOrLocal(nothing).servers).toEqual(['127.0.0.1:9001']);
  expect(() => connectionOf(nothing)).toThrow('--servers is required');
});

test('an empty --servers, from a script with an unset variable, does not mean the node on this host', () => {
  expect(() => connectionOrLocal(new CommandInput({ servers: '' }))).toThrow(
    '--servers is required',
  );
});
