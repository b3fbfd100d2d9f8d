import type { Options } from './command-input.ts';

export const ACCEPT_TOKENS_OPTIONS: Options = {
  '--accept-tokens':
    'also accept clients without a certificate, if they have a token from quorate token add; needs --cert and --key',
};
