import { isExtendedRun, temporaryFolder } from '@etcd-kloset/testing';
import { defineEveryViewTests } from './demo/every-view.ts';
import { defineKeyBrowserTests } from './demo/keys.ts';
import { defineOperationsTests } from './demo/operations.ts';
import { defineRecentChangesTests } from './demo/recent-changes.ts';
import { defineSessionTests } from './demo/session.ts';
import { defineUntrustedNamesTests } from './demo/untrusted-names.ts';
import { describeConsole } from './support/describe-console.ts';

const folder = temporaryFolder();

/* The suites share one demo, because its history takes long to create. A suite sees the changes of the earlier ones. */
await describeConsole('with the demo', (fixture) => {
  describe('every page of the console', () => defineEveryViewTests(fixture, isExtendedRun()));
  describe('daily operations in the console', () => defineOperationsTests(fixture));
  describe('a console session', () => defineSessionTests(fixture));
  describe('untrusted names and values in the console', () => defineUntrustedNamesTests(fixture));
  describe('the tab "Recent changes"', () => defineRecentChangesTests(fixture, folder));
  describe('the key browser', () => defineKeyBrowserTests(fixture));
});
