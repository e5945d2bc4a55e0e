import { type BrowserContextOptions, type Page } from 'playwright-core';
import { findAccessibilityProblems, findAxeViolations, goTo, PHONE, signIn } from '../support/browser.ts';
import { type DemoFixture } from '../support/describe-console.ts';

/** These are opened as an administrator, who sees every control. */
const VIEWS = [
  '',
  'add-cluster',
  'jobs',
  'clusters/shop-us',
  'clusters/shop-us/changes',
  'clusters/shop-us/deleted',
  'clusters/shop-us/settings',
  'clusters/payments-staging/drills',
  'clusters/shop-eu?recovery=latest',
  'snapshots',
  'snapshots/latest?cluster=shop-eu',
  'stores',
  'stores/main',
  'events',
  'audit',
  'notifications',
];
const EVERY_VIEW_TIMEOUT_MS = 900_000;

export function defineEveryViewTests(fixture: DemoFixture, isExtended: boolean): void {
  /** Opens every view, and returns the problems that `findProblems` reports for each. */
  async function checkEveryView(
    findProblems: (page: Page) => Promise<string[]>,
    options?: BrowserContextOptions,
  ): Promise<string[]> {
    let page = await fixture.open(undefined, options);
    const found: string[] = [];
    const check = async (view: string): Promise<void> => {
      for (const problem of await findProblems(page)) found.push(`${view}: ${problem}`);
    };
    await page.getByRole('textbox', { name: 'API key' }).waitFor();
    await check('signing in');
    await signIn(page, fixture.demo.adminKey);
    for (const view of VIEWS) {
      await goTo(page, view);
      await check(view);
    }
    await goTo(page, 'clusters/shop-eu');
    await page.getByRole('button', { name: 'Test connection' }).click();
    await page.getByText('3 of 3 members answered.').waitFor();
    await page.getByRole('cell', { name: 'leader' }).waitFor();
    await check('a cluster and its members');

    page = await fixture.open('readerKey', options);
    await goTo(page, 'snapshots/latest/keys?cluster=shop-eu&key=/registry/configmaps/shop/prices');
    await check('keys');
    await goTo(page, 'snapshots/latest/diff?cluster=shop-eu');
    const from = page.getByRole('combobox', { name: 'From', exact: true });
    await from.locator('optgroup option').nth(20).waitFor({ state: 'attached' });
    await from.selectOption(await from.locator('option').last().getAttribute('value'));
    await page.getByRole('button', { name: 'configmaps in shop' }).click();
    await page.getByRole('checkbox', { name: 'Select prices' }).check();
    await page.getByRole('button', { name: 'prices', exact: true }).click();
    await page.getByText('CURRENCY: EUR').waitFor();
    await check('changes');
    await page.getByRole('button', { name: 'Restore earlier state' }).click();
    await page.getByRole('button', { name: /^Download/ }).waitFor();
    await check('the restore dialog');
    return found;
  }

  it(
    'is accessible and fits the window, in light and in dark colours',
    async () => {
      const found = await checkEveryView(async (page) => [
        ...(await findAccessibilityProblems(page)),
        ...(await findDarkColourProblems(page)),
      ]);
      expect(found).toEqual([]);
    },
    EVERY_VIEW_TIMEOUT_MS,
  );

  it(
    'is accessible and fits the window, on a phone',
    async () => {
      expect(
        await checkEveryView((page) => findAccessibilityProblems(page, 'all but colours'), PHONE),
      ).toEqual([]);
    },
    EVERY_VIEW_TIMEOUT_MS,
  );

  // The two tests above apply the rules that dark colours or a phone can affect.
  if (isExtended)
    it.each([
      ['in dark colours', { colorScheme: 'dark' }],
      ['on a phone', PHONE],
    ] as const)(
      'passes all accessibility rules, %s',
      async (_, options) => {
        expect(await checkEveryView(findAccessibilityProblems, options)).toEqual([]);
      },
      EVERY_VIEW_TIMEOUT_MS,
    );

  it('hides the actions that a viewer is not allowed to perform', async () => {
    const offered =
      /^(Add cluster|Back up now.*|Run drill|Test connection|Pin|Retry|Prune now|Check now|Download for etcdutl)$/;
    const countActions = async (as: 'adminKey' | 'viewerKey'): Promise<number[]> => {
      const page = await fixture.open(as);
      const counts: number[] = [];
      for (const [view, last] of [
        ['', 'Drill failed'],
        ['clusters/shop-eu', 'Restore…'],
        ['snapshots/latest?cluster=shop-eu', 'Retention keeps this snapshot:'],
        ['stores/main', 'Retention and prune'],
      ] as const) {
        await goTo(page, view);
        await page.getByText(last).first().waitFor();
        const offers = page
          .getByRole('button', { name: offered })
          .or(page.getByRole('link', { name: offered }));
        counts.push(await offers.count());
      }
      return counts;
    };
    expect(await countActions('adminKey')).not.toContain(0);
    expect(await countActions('viewerKey')).toEqual([0, 0, 0, 0]);
  });

  it('has its own title, and names the time zone that the user has chosen', async () => {
    const page = await fixture.open('viewerKey', { timezoneId: 'Asia/Kolkata' });
    await goTo(page, 'clusters/tools');
    expect(await page.title()).toBe('tools · etcd-kloset');
    await page.getByText(/^Next: .*:17 UTC$/).waitFor();
    await page.getByRole('button', { name: 'viewer', exact: true }).click();
    await page.getByRole('menuitemradio', { name: 'This browser’s zone' }).click();
    await page.getByText(/^Next: .*:47 UTC\+05:30$/).waitFor();
  });

  it('computes ages from the current time, also after a page that shows none', async () => {
    const page = await fixture.open('adminKey');
    await page.clock.install();
    await goTo(page, 'add-cluster');
    await page.clock.setSystemTime(Date.now() + 400 * 86_400_000);
    await page.getByRole('link', { name: 'Clusters' }).click();
    const age = await page.getByRole('row').filter({ hasText: 'tools' }).locator('time').first().innerText();
    expect(age).toMatch(/^40\d d ago$/);
  });

  it('shows a cluster from the configuration file read-only, with its source', async () => {
    const page = await fixture.open('adminKey');
    await goTo(page, 'clusters/tools/settings');
    await page.getByText('defined in the configuration file').waitFor();
    await page.getByText('Keep 24 hourly, 5 daily, 5 weekly').waitFor();
    expect(await page.getByRole('textbox').count()).toBe(0);
  });

  it('marks the demo’s mass deletion on the timeline', async () => {
    const page = await fixture.open('viewerKey');
    await goTo(page, 'clusters/shop-us?range=7d');
    await page.getByText(/^Deletions per /).waitFor();
    expect(await page.locator('[data-mass-deletion]').count()).toBe(1);
  });

  it('shows incremental snapshots in the demo', async () => {
    const page = await fixture.open('viewerKey');
    const record = page.waitForResponse(/\/v1\/snapshots\/\w+-\w+\?/);
    await goTo(page, 'clusters/machine-learning');
    await page.getByRole('row').filter({ hasText: 'Backed up' }).nth(2).getByRole('link').first().click();
    expect(await (await page.request.get((await record).url())).json()).toMatchObject({
      basis: { full: expect.any(String) as string },
    });
  });

  it('shows the retention rules of a store, and does not propose a replication target for a new cluster', async () => {
    const page = await fixture.open('adminKey');
    await goTo(page, 'stores/main');
    await page.getByText('Keep 24 hourly, 5 daily, 5 weekly').waitFor();
    await goTo(page, 'add-cluster');
    await page.getByRole('radio', { name: 'Enter endpoints and certificates' }).check();
    expect(await page.getByRole('combobox', { name: 'Store', exact: true }).inputValue()).toBe('main');
  });

  it('previews the next prune of a store, including the clusters that are replicated to it', async () => {
    const page = await fixture.open('viewerKey');
    // The demo has already been pruned, so the responses are changed to have expired snapshots.
    const changes: Record<string, object> = {
      'shop-eu': { goes: 2 },
      tools: { goes: 3, lostPeriods: [{ from: '2026-01-10T12:00:00Z', until: '2026-02-14T12:00:00Z' }] },
      // An incident holds only the earlier snapshots, so the expired ones still count.
      search: { goes: 9, stopped: {} },
    };
    await page.route(/\/retention\?store=second-site/, async (route) => {
      const preview = (await (await route.fetch()).json()) as { cluster: string };
      if (preview.cluster === 'payments')
        await route.fulfill({ status: 503, json: { code: 'key.wrong-cluster', detail: '' } });
      else await route.fulfill({ json: { ...preview, goes: 0, ...changes[preview.cluster] } });
    });
    await goTo(page, 'stores/second-site');
    await page.getByText('The next prune will remove 14 snapshots.').waitFor();
    await page.getByRole('row', { name: /^tools 3 .* 2026-01-\d+ .* to 2026-02-/ }).waitFor();

    await page.route(/\/v1\/clusters\?/, async (route) => {
      const { items } = (await (await route.fetch()).json()) as { items: object[] };
      await route.fulfill({
        json: { items: Array.from({ length: 21 }, () => ({ ...items[0], name: 'tools' })) },
      });
    });
    await page.reload();
    await page.getByRole('button', { name: 'Preview the next prune' }).click();
    await page.getByText('The next prune will remove 63 snapshots.').waitFor();
  });

  it('does not show a store as good if its check results are unknown or it lacks copies', async () => {
    const page = await fixture.open('viewerKey');
    const goodIcon = (name: string) => page.getByRole('cell', { name }).locator('svg[color*=good]');
    await goTo(page, 'stores');
    await goodIcon('second-site local').waitFor();
    await page.getByText('Replication behind').waitFor({ timeout: 240_000 });
    expect(await goodIcon('archive local').count()).toBe(0);
    await page.route('**/stores/second-site/maintenance', (route) => route.abort());
    await page.reload();
    await page.getByText('Replication behind').waitFor();
    expect(await goodIcon('second-site local').count()).toBe(0);
  });
}

/** Switches the page to dark colours for the check, which is quicker than opening the view again. */
async function findDarkColourProblems(page: Page): Promise<string[]> {
  const switchTo = async (colorScheme: 'light' | 'dark'): Promise<void> => {
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-mantine-color-scheme=${colorScheme}]`).waitFor({ state: 'attached' });
  };
  await switchTo('dark');
  const problems = await findAxeViolations(page, 'colours');
  await switchTo('light');
  return problems.map((problem) => `in dark colours: ${problem}`);
}
