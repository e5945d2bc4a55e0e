import { describeWith } from '@etcd-kloset/testing';
import { type Browser, type BrowserContextOptions, type Page } from 'playwright-core';
import { openBrowser, signIn, visit, type Visitor } from './browser.ts';
import { type Demo, requirePrograms, startDemo } from './demo.ts';

/** What the tests of a file have. */
export interface Stage {
  /** Another one after each restart. */
  readonly demo: Demo;
  /** Opens the console as somebody who was never there before, and signs in where there is a key. */
  open(
    as?: 'adminKey' | 'readerKey' | 'viewerKey',
    options?: BrowserContextOptions,
    address?: string,
  ): Promise<Page>;
  restart(): Promise<void>;
}

/** Tests in a browser, against the demo. Each fails when something went wrong on a page without anybody being told. */
export function describeConsole(title: string, suite: (stage: Stage) => void): Promise<void> {
  return describeWith(requirePrograms(), title, (had) => {
    let demo: Demo;
    let browser: Browser;
    let visitors: Visitor[] = [];

    beforeAll(async () => {
      demo = await startDemo(had);
      browser = await openBrowser(had.chromium);
    });
    afterEach(async () => {
      const complaints = visitors.flatMap((visitor) => visitor.complaints);
      await Promise.all(visitors.map((visitor) => visitor.leave()));
      visitors = [];
      expect(complaints).toEqual([]);
    });
    afterAll(async () => {
      await browser.close();
      await demo.stop();
    });

    suite({
      get demo() {
        return demo;
      },
      async open(as, options, address = demo.address) {
        const visitor = await visit(browser, address, options);
        visitors.push(visitor);
        if (as !== undefined) await signIn(visitor.page, demo[as]);
        return visitor.page;
      },
      async restart() {
        await demo.stop();
        demo = await startDemo(had, Number(new URL(demo.address).port));
      },
    });
  });
}
