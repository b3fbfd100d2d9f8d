import { existsSync } from 'node:fs';
import process from 'node:process';
import { type BrowserContext, chromium } from 'playwright-core';

/** Where systems have it; the driver brings none of its own. */
const PLACES = [
  process.env.CHROMIUM ?? '',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
];
export const CHROMIUM = PLACES.find((path) => path !== '' && existsSync(path));

/** It looks up no name and calls nobody but this host. */
const ALONE = [
  '--no-sandbox',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-first-run',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];

/** Playwright's options, such as `timezoneId` and `clientCertificates`. */
export type BrowserOptions = NonNullable<Parameters<typeof chromium.launchPersistentContext>[1]>;

/** `profile`: a directory of its own. */
export function openChromium(
  profile: string,
  options: BrowserOptions = {},
): Promise<BrowserContext> {
  return chromium.launchPersistentContext(profile, {
    ...(CHROMIUM === undefined ? {} : { executablePath: CHROMIUM }),
    args: ALONE,
    headless: true,
    viewport: DESK,
    ...options,
  });
}

export const DESK = { width: 1280, height: 800 };
export const PHONE = { width: 390, height: 844 };
