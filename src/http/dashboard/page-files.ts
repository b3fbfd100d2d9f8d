import { readFile } from 'node:fs/promises';
import { messageOf } from '../../common/base/index.ts';
import { HttpError } from '../http-error.ts';
import type { Endpoint } from '../service.ts';

const TYPES: Readonly<Record<string, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
  'editor.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
};

/**
 * Headers for the page. Even if the page had a defect, data in a database could neither run code nor load anything. No
 * other page can show this one in a frame.
 */
const HEADERS: Readonly<Record<string, string>> = {
  'content-encoding': 'gzip',
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; '),
  'x-frame-options': 'DENY',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
};

export class PageFiles {
  readonly #find: (name: string) => URL;
  readonly #read = new Map<string, Uint8Array>();

  /** `find` returns the location of the file with this name. */
  constructor(find: (name: string) => URL) {
    this.#find = find;
  }

  /** Returns the endpoint that serves a static file of the dashboard ('' = index.html); undefined for unknown names. */
  endpoint(asked: string): Endpoint | undefined {
    const name = asked === '' ? 'index.html' : asked;
    if (!Object.hasOwn(TYPES, name)) return undefined;
    return {
      needs: 'public',
      answer: async (exchange) => {
        const bytes = this.#read.get(name) ?? (await this.#load(name));
        this.#read.set(name, bytes);
        exchange.send(200, { ...HEADERS, 'content-type': TYPES[name] }, bytes);
      },
    };
  }

  async #load(name: string): Promise<Uint8Array> {
    try {
      return await readFile(this.#find(`${name}.gz`));
    } catch (error) {
      const reason = messageOf(error);
      throw new HttpError(404, 'NOT_FOUND', `the dashboard was not installed: ${reason}`);
    }
  }
}
