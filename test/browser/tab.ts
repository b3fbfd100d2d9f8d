import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { Locator, Page } from 'playwright-core';
import { type BrowserOptions, openChromium } from './browser.ts';

/** With SCREENSHOTS=DIRECTORY, the tests keep pictures of what they see. */
export const SCREENSHOTS = process.env.SCREENSHOTS;

const REPORT_VIOLATIONS = `document.addEventListener('securitypolicyviolation', ({ effectiveDirective, blockedURI }) => {
  if (effectiveDirective !== 'style-src-attr') console.error('refused:', effectiveDirective, blockedURI);
})`;

/** A browser with one tab, and the steps that users take in the dashboard. */
export class Tab {
  readonly page: Page;
  /** Uncaught errors, errors on the console and violations of the content security policy. */
  readonly faults: string[] = [];

  private constructor(page: Page) {
    this.page = page;
    page.on('pageerror', (error) => this.faults.push(String(error)));
    page.on('console', (message) => {
      // Chromium itself puts styles on what is typed over coloured text. The policy refuses them, and the editor draws the text anew.
      const isTyping = message.text().startsWith('Applying inline style');
      if (message.type() === 'error' && !isTyping)
        this.faults.push(`${message.text()} (${message.location().url})`);
    });
  }

  /** Starts a browser with a new profile below `root`. */
  static async launch(root: string, options: BrowserOptions = {}): Promise<Tab> {
    const browser = await openChromium(mkdtempSync(join(root, 'profile-')), options);
    const page = browser.pages()[0] ?? (await browser.newPage());
    await page.addInitScript(REPORT_VIOLATIONS);
    return new Tab(page);
  }

  button(name: string): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  async signIn(token: string): Promise<void> {
    await this.page.getByLabel('Token').fill(token);
    await this.button('Open').click();
  }

  async open(view: string): Promise<void> {
    const views = this.page.getByRole('navigation', { name: 'Views' });
    await views.getByText(view, { exact: true }).click();
  }

  /** Replaces the SQL in the editor. */
  async type(sql: string): Promise<void> {
    await this.page.getByRole('textbox', { name: 'SQL' }).click();
    await this.page.keyboard.press('Control+A');
    await this.page.keyboard.insertText(sql);
  }

  /** Takes a screenshot, if they were asked for. */
  async keep(name: string): Promise<void> {
    if (SCREENSHOTS === undefined) return;
    await this.page.waitForTimeout(300);
    await this.page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
  }

  close(): Promise<void> {
    return this.page.context().close();
  }
}
