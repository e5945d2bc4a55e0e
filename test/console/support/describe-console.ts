import { mkdtemp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeWith, temporaryFolder } from '@etcd-kloset/testing';
import { type BrowserContextOptions, type Browser, type Page } from 'playwright-core';
import { openBrowser, signIn, openConsole, type Visitor } from './browser.ts';
import {
  type Demo,
  type Programs,
  requirePrograms,
  type Services,
  startDemo,
  startServices,
} from './services.ts';

/** Starts Chromium for a suite, and returns a function that opens a page. A test fails if one of its pages logged an error. */
function useBrowser({
  chromium,
}: Programs): (address: string, key?: string, options?: BrowserContextOptions) => Promise<Page> {
  let browser: Browser | undefined;
  let visitors: Visitor[] = [];
  afterEach(async () => {
    const errors = visitors.flatMap((visitor) => visitor.errors);
    await Promise.all(visitors.map((visitor) => visitor.close()));
    visitors = [];
    expect(errors).toEqual([]);
  });
  afterAll(() => browser?.close());
  return async (address, key, options) => {
    // Chromium starts after the suite's servers, and again if it has crashed during an earlier test.
    if (browser?.isConnected() !== true) browser = await openBrowser(chromium);
    const visitor = await openConsole(browser, address, options);
    visitors.push(visitor);
    if (key !== undefined) await signIn(visitor.page, key);
    return visitor.page;
  };
}

export interface DemoFixture {
  /** A restart replaces it. */
  readonly demo: Demo;
  /** Opens the console in a new browser profile, and signs in if a key is named. */
  open(
    as?: 'adminKey' | 'readerKey' | 'viewerKey',
    options?: BrowserContextOptions,
    address?: string,
  ): Promise<Page>;
  restart(): Promise<void>;
}

/** Defines browser tests that run against the demo. */
export function describeConsole(title: string, suite: (fixture: DemoFixture) => void): Promise<void> {
  return describeWith(requirePrograms(), title, (programs) => {
    let demo: Demo;
    beforeAll(async () => {
      demo = await startDemo(programs);
    });
    afterAll(() => demo.stop());
    const open = useBrowser(programs);
    suite({
      get demo() {
        return demo;
      },
      open: (as, options, address = demo.address) => open(address, as && demo[as], options),
      async restart() {
        await demo.stop();
        demo = await startDemo(programs, Number(new URL(demo.address).port));
      },
    });
  });
}

export interface InstallFixture {
  readonly services: Services;
  /** Opens the console, by default with the key of the first start. */
  open(key?: string): Promise<Page>;
}

/**
 * Starts a new local install without clusters for the enclosing suite.
 *
 * @param configure returns settings for the configuration file. It gets a folder for further files, and the state folder.
 */
export function useEmptyInstall(
  programs: Programs,
  configure: (folder: string, state: string) => Promise<object> = () => Promise.resolve({}),
): InstallFixture {
  const folder = temporaryFolder();
  let services: Services;
  beforeAll(async () => {
    const config = path.join(folder, 'etcd-kloset.yaml');
    const state = await mkdtemp(path.join(folder, 'state-'));
    await writeFile(config, JSON.stringify(await configure(folder, state)));
    services = await startServices(state, programs, ['--config', config]);
  });
  afterAll(() => services.stop());
  const open = useBrowser(programs);
  return {
    get services() {
      return services;
    },
    open: (key = services.adminKey) => open(services.address, key),
  };
}
