/**
 * Takes the pictures of the console in docs/pictures, from a new demo:
 *
 *   npx node tools/build-services.ts embedded && npx node test/console/pictures.ts [NAMES]
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Page } from 'playwright-core';
import { goTo, openBrowser, signIn, visit } from './support/browser.ts';
import { requirePrograms, startDemo } from './support/demo.ts';

const FOLDER = 'docs/pictures';
const SIZE = { width: 1200, height: 720 };

interface Picture {
  readonly name: string;
  readonly view: string;
  readonly schemes: readonly ('light' | 'dark')[];
  readonly as: 'adminKey' | 'readerKey';
  readonly height?: number;
  /** What is done on the view before. */
  readonly act?: (page: Page) => Promise<void>;
}

const PICTURES: readonly Picture[] = [
  {
    name: 'clusters',
    view: '',
    as: 'adminKey',
    schemes: ['light', 'dark'],
    act: async (page) => {
      // The first backups have ended. Rows keep their places until the page is loaded again.
      await page.getByText('Last backup failed.').waitFor({ timeout: 120_000 });
      await page.reload();
      await goTo(page, '');
    },
  },
  { name: 'cluster', view: 'clusters/machine-learning', as: 'adminKey', schemes: ['light'] },
  {
    name: 'changes',
    view: 'clusters/shop-eu',
    as: 'readerKey',
    schemes: ['light'],
    act: async (page) => {
      const moments = page.getByRole('checkbox', { name: 'Compare the snapshot of' });
      await moments.first().check();
      await moments.nth(16).check();
      await page.getByRole('link', { name: 'Compare the two' }).click();
      await page.getByRole('button', { name: 'deployments.apps in checkout' }).click();
      await page.getByRole('checkbox', { name: 'Tick checkout' }).check();
    },
  },
  {
    name: 'object',
    view: 'snapshots/latest/keys?cluster=shop-eu&search=configmaps&key=/registry/configmaps/shop/prices',
    as: 'readerKey',
    schemes: ['dark'],
    act: async (page) => {
      await page.getByRole('button', { name: 'Earlier versions' }).click();
      await page.getByText('Looking through').waitFor({ state: 'detached' });
      await page.getByRole('switch', { name: 'What changed in it' }).click();
    },
  },
  {
    name: 'snapshot',
    view: 'snapshots/latest?cluster=machine-learning',
    as: 'readerKey',
    schemes: ['light'],
    height: 960,
  },
  {
    name: 'store',
    view: 'stores/main',
    as: 'adminKey',
    schemes: ['light'],
    height: 840,
    act: (page) => page.getByText('Copies lag.').waitFor({ timeout: 120_000 }),
  },
  { name: 'recovery', view: 'clusters/shop-eu?recovery=latest', as: 'readerKey', schemes: ['light'] },
];

const wanted = process.argv.slice(2);
const programs = await requirePrograms();
const demo = await startDemo(programs);
const browser = await openBrowser(programs.chromium);
try {
  mkdirSync(FOLDER, { recursive: true });
  for (const { name, view, as, schemes, height = SIZE.height, act } of PICTURES.filter(
    (picture) => wanted.length === 0 || wanted.includes(picture.name),
  ))
    for (const colorScheme of schemes) {
      const visitor = await visit(browser, demo.address, {
        colorScheme,
        viewport: { ...SIZE, height },
        deviceScaleFactor: 1.5,
      });
      const { page } = visitor;
      await signIn(page, demo[as]);
      await goTo(page, view);
      await act?.(page);
      // What moves has come to rest.
      await page.waitForTimeout(1000);
      const file = path.join(FOLDER, `${name}${schemes.length > 1 ? `-${colorScheme}` : ''}.webp`);
      const devtools = await page.context().newCDPSession(page);
      const { data } = await devtools.send('Page.captureScreenshot', { format: 'webp', quality: 85 });
      writeFileSync(file, data, 'base64');
      console.log(file);
      await visitor.leave();
    }
} finally {
  await browser.close();
  await demo.stop();
}
