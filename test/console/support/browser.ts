import { AxeBuilder } from '@axe-core/playwright';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';

/** A person at the console. */
export interface Visitor {
  readonly page: Page;
  /** What went wrong without anybody being told: errors of scripts, and what the browser refused to load or to run. */
  readonly complaints: readonly string[];
  leave(): Promise<void>;
}

export const PHONE = { viewport: { width: 390, height: 800 } };

export function openBrowser(executablePath: string): Promise<Browser> {
  const args = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
  return chromium.launch({ executablePath, args });
}

/** Opens the console as somebody who was never there before. */
export async function visit(
  browser: Browser,
  address: string,
  options?: BrowserContextOptions,
): Promise<Visitor> {
  const context = await browser.newContext({ baseURL: `${address}/`, ...options });
  const page = await context.newPage();
  const complaints: string[] = [];
  page.on('pageerror', (error) => complaints.push(String(error)));
  page.on('console', (message) => {
    // An answer such as 404 is one that the console shows.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
      complaints.push(message.text());
  });
  page.on('request', (request) => {
    if (!/^(data|blob):/.test(request.url()) && !request.url().startsWith(address))
      complaints.push(`it asks for ${request.url()}`);
  });
  await page.goto('./');
  return { page, complaints, leave: () => context.close() };
}

export async function signIn(page: Page, key: string): Promise<void> {
  await page.getByRole('textbox', { name: 'API key' }).fill(key);
  await page.getByRole('button', { name: 'Sign in', exact: true }).click();
  await page.getByRole('navigation', { name: 'Views' }).waitFor();
}

/** Goes to a view, and waits until it shows what it has asked for. */
export async function goTo(page: Page, view: string): Promise<void> {
  await page.goto(`./#/${view}`);
  await page.getByRole('heading', { level: 1 }).first().waitFor();
  while ((await page.getByRole('status', { name: 'Loading' }).count()) > 0) await page.waitForTimeout(50);
}

/** What keeps somebody from using what is shown: by the rules of axe, and a page that is wider than its window. */
export async function barriersOn(page: Page): Promise<string[]> {
  // What fades in is pale until it has.
  await page.evaluate(`Promise.allSettled(
    document.getAnimations().filter(({ effect }) => effect.getTiming().iterations < Infinity).map(({ finished }) => finished),
  )`);
  // The console has no frames, for which axe would open a page of its own each time.
  const { violations } = await new AxeBuilder({ page }).setLegacyMode().analyze();
  const tooWide = await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');
  return [
    ...violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html}: ${failureSummary}`),
    ),
    ...(tooWide > 0 ? [`it is wider by ${tooWide} than the window`] : []),
  ];
}
