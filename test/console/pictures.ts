/**
 * Regenerates the screenshots in docs/pictures from a new demo:
 *
 *   npx node tools/build-services.ts embedded && npx node test/console/pictures.ts [NAMES]
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Page } from 'playwright-core';
import { goTo, openBrowser, signIn, openConsole } from './support/browser.ts';
import { requirePrograms, startDemo } from './support/services.ts';

const FOLDER = 'docs/pictures';
const SIZE = { width: 1280, height: 720 };
/** Gives the demo's temporary folder, which commands name as the store, the same name in all pictures. */
const RENAME_DEMO_FOLDER = String.raw`{
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode())
    texts.currentNode.data = texts.currentNode.data.replace(/\/[\w./-]*\/healthy-demo\b/g, '/srv/etcd-kloset');
}`;

interface Picture {
  readonly name: string;
  readonly view: string;
  readonly schemes: readonly ('light' | 'dark')[];
  readonly as: 'adminKey' | 'readerKey';
  readonly height?: number;
  /** Interacts with the page before the screenshot is taken. */
  readonly act?: (page: Page) => Promise<void>;
}

const PICTURES: readonly Picture[] = [
  {
    name: 'clusters',
    view: '',
    as: 'adminKey',
    schemes: ['light', 'dark'],
    height: 630,
    act: async (page) => {
      // The rows are sorted again only after a reload.
      await page.getByText('Mass deletion').first().waitFor({ timeout: 120_000 });
      await page.reload();
      await goTo(page, '');
    },
  },
  { name: 'add-cluster', view: 'add-cluster', as: 'adminKey', schemes: ['light'], height: 900 },
  { name: 'cluster', view: 'clusters/shop-us?range=6h', as: 'adminKey', schemes: ['light'], height: 840 },
  {
    name: 'deleted',
    view: 'clusters/shop-us/deleted?since=1h ago',
    as: 'readerKey',
    schemes: ['light'],
    act: async (page) => {
      await page.getByRole('button', { name: /^Restore all/ }).click();
      await page.getByRole('button', { name: /^Download/ }).waitFor();
    },
  },
  {
    name: 'changes',
    view: 'clusters/shop-eu',
    as: 'readerKey',
    schemes: ['light'],
    act: async (page) => {
      const snapshots = page.getByRole('checkbox', { name: 'Compare the snapshot of' });
      await snapshots.first().check();
      await snapshots.last().check();
      await page.getByRole('link', { name: 'Compare selected' }).click();
      await page.getByRole('button', { name: 'deployments.apps in checkout' }).click();
      await page.getByRole('checkbox', { name: 'Select checkout' }).check();
    },
  },
  {
    name: 'object',
    view: 'snapshots/latest/keys?cluster=shop-eu&search=configmaps&key=/registry/configmaps/shop/prices&history=true',
    as: 'readerKey',
    schemes: ['dark'],
    act: (page) => page.getByRole('switch', { name: 'Diff with the previous version' }).click(),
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
    act: (page) => page.getByRole('heading', { name: 'Replication' }).waitFor(),
  },
  {
    name: 'recovery',
    view: 'clusters/shop-us?recovery=latest&time=now',
    as: 'readerKey',
    schemes: ['light'],
    height: 840,
  },
];

const wanted = process.argv.slice(2);
const programs = await requirePrograms();
const demo = await startDemo(programs, { hasFaults: false });
const browser = await openBrowser(programs.chromium);
try {
  mkdirSync(FOLDER, { recursive: true });
  for (const { name, view, as, schemes, height = SIZE.height, act } of PICTURES.filter(
    (picture) => wanted.length === 0 || wanted.includes(picture.name),
  ))
    for (const colorScheme of schemes) {
      const visitor = await openConsole(browser, demo.address, {
        colorScheme,
        viewport: { ...SIZE, height },
        deviceScaleFactor: 1.5,
      });
      const { page } = visitor;
      await signIn(page, demo[as]);
      await goTo(page, view);
      await act?.(page);
      // Let animations finish.
      await page.waitForTimeout(1000);
      await page.evaluate(RENAME_DEMO_FOLDER);
      const file = path.join(FOLDER, `${name}${schemes.length > 1 ? `-${colorScheme}` : ''}.webp`);
      const devtools = await page.context().newCDPSession(page);
      const { data } = await devtools.send('Page.captureScreenshot', { format: 'webp', quality: 85 });
      writeFileSync(file, data, 'base64');
      console.log(file);
      await visitor.close();
    }
} finally {
  await browser.close();
  await demo.stop();
}
