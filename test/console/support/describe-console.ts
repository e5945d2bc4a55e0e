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

/** The first start of the demo creates its history, which takes many minutes on a busy machine. */
const DEMO_START_TIMEOUT_MS = 900_000;

/**
 * Starts Chromium for a suite, and returns a function that opens a page. A test fails if one of its pages logged an error.
 * A new browser profile costs seconds of CPU time, so pages without options are reset and reused. They must all have one address.
 */
function useBrowser({
  chromium,
}: Programs): (address: string, key?: string, options?: BrowserContextOptions) => Promise<Page> {
  let browser: Browser | undefined;
  const inUse: { readonly visitor: Visitor; readonly isReusable: boolean }[] = [];
  let idle: Visitor[] = [];
  afterEach(async () => {
    const errors = inUse.flatMap(({ visitor }) => visitor.errors);
    for (const { visitor, isReusable } of inUse.splice(0)) {
      if (isReusable && (await visitor.reset().catch(() => false))) idle.push(visitor);
      else await visitor.close();
    }
    expect(errors).toEqual([]);
  });
  afterAll(() => browser?.close());
  return async (address, key, options) => {
    // Chromium starts after the suite's servers, and again if it has crashed during an earlier test.
    if (browser?.isConnected() !== true) {
      browser = await openBrowser(chromium);
      idle = [];
    }
    const isReusable = options === undefined;
    const reused = isReusable ? idle.pop() : undefined;
    await reused?.page.goto('./');
    const visitor = reused ?? (await openConsole(browser, address, options));
    inUse.push({ visitor, isReusable });
    if (key !== undefined) await signIn(visitor.page, key);
    return visitor.page;
  };
}

export interface DemoFixture {
  /** A restart replaces it. */
  readonly demo: Demo;
  /** Opens the console without a session, and signs in if a key is named. Another address needs options, even empty ones. */
  open(
    as?: 'adminKey' | 'readerKey' | 'viewerKey' | 'removableKey',
    options?: BrowserContextOptions,
    address?: string,
  ): Promise<Page>;
  restart(): Promise<void>;
}

/** Defines browser tests that run against the demo. Only one file may call it: see `startDemo`. */
export function describeConsole(title: string, suite: (fixture: DemoFixture) => void): Promise<void> {
  return describeWith(requirePrograms(), title, (programs) => {
    let demo: Demo;
    beforeAll(async () => {
      demo = await startDemo(programs);
    }, DEMO_START_TIMEOUT_MS);
    afterAll(() => demo.stop());
    const open = useBrowser(programs);
    suite({
      get demo() {
        return demo;
      },
      open: (as, options, address = demo.address) => open(address, as && demo[as], options),
      async restart() {
        await demo.stop();
        const port = Number(new URL(demo.address).port);
        demo = { ...demo, ...(await startServices(demo.state, programs, ['--demo'], port)) };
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
