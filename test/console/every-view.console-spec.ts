import { barriersOn, goTo, PHONE, signIn } from './support/browser.ts';
import { describeConsole } from './support/describe-console.ts';

/** An administrator is offered all that there is on these. */
const VIEWS = [
  '',
  'clusters/shop-eu?recovery=latest',
  'snapshots',
  'snapshots/latest?cluster=shop-eu',
  'stores',
  'stores/main',
  'events',
];

await describeConsole('every view of the console', (stage) => {
  for (const [how, options] of [
    ['in light colours', { colorScheme: 'light' }],
    ['in dark colours', { colorScheme: 'dark' }],
    ['on a phone', PHONE],
  ] as const) {
    it(`can be used by everybody, ${how}`, async () => {
      let page = await stage.open(undefined, options);
      const found: string[] = [];
      const look = async (view: string): Promise<void> => {
        for (const barrier of await barriersOn(page)) found.push(`${view}: ${barrier}`);
      };
      await look('signing in');
      await signIn(page, stage.demo.adminKey);
      for (const view of VIEWS) {
        await goTo(page, view);
        await look(view);
      }
      await goTo(page, 'clusters/shop-eu');
      await page.getByRole('button', { name: 'Probe' }).click();
      await page.getByText('3 of 3 members answered.').waitFor();
      await page.getByRole('cell', { name: 'leads' }).waitFor();
      await look('a cluster and its members');

      page = await stage.open('readerKey', options);
      await goTo(page, 'snapshots/latest/keys?cluster=shop-eu&key=/registry/configmaps/shop/prices');
      await look('keys');
      await goTo(page, 'snapshots/latest/diff?cluster=shop-eu');
      await page.getByRole('combobox', { name: 'What changed since' }).click();
      await page.getByRole('option').last().click();
      await page.getByRole('button', { name: 'configmaps in shop' }).click();
      await page.getByRole('checkbox', { name: 'Tick prices' }).check();
      await page.getByRole('button', { name: 'prices', exact: true }).click();
      await page.getByText('CURRENCY: EUR').waitFor();
      await look('changes');
      await page.getByRole('button', { name: 'Take back as before' }).click();
      await page.getByRole('button', { name: /^Download/ }).waitFor();
      await look('taking back');
      expect(found).toEqual([]);
    });
  }

  it('offers a viewer nothing that a viewer may not do', async () => {
    const offered = /^(Back up now.*|Drill|Probe|Pin|Try again|Prune now|Check now|Download for etcdutl)$/;
    const offersTo = async (as: 'adminKey' | 'viewerKey'): Promise<number[]> => {
      const page = await stage.open(as);
      const counts: number[] = [];
      for (const [view, last] of [
        ['', 'Drill failed.'],
        ['clusters/shop-eu', 'Bring back'],
        ['snapshots/latest?cluster=shop-eu', 'It stays'],
        ['stores/main', 'What retention frees'],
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
    expect(await offersTo('adminKey')).not.toContain(0);
    expect(await offersTo('viewerKey')).toEqual([0, 0, 0, 0]);
  });

  it('of a store says what the next prune forgets there, of the clusters that are copied to it too', async () => {
    const page = await stage.open('viewerKey');
    // The demo has pruned already.
    const changes: Record<string, object> = {
      'shop-eu': { goes: 2 },
      tools: { goes: 3 },
      search: { goes: 9, stopped: {} },
    };
    await page.route(/\/retention\?store=second-site/, async (route) => {
      const told = (await (await route.fetch()).json()) as { cluster: string };
      if (told.cluster === 'payments')
        await route.fulfill({ status: 503, json: { code: 'key.wrong-cluster', detail: '' } });
      else await route.fulfill({ json: { ...told, goes: 0, ...changes[told.cluster] } });
    });
    await goTo(page, 'stores/second-site');
    await page.getByText('The next prune forgets 5 snapshots.').waitFor();
    await page.getByRole('row', { name: /^tools 3 / }).waitFor();

    await page.route(/\/v1\/clusters\?/, async (route) => {
      const { items } = (await (await route.fetch()).json()) as { items: object[] };
      await route.fulfill({
        json: { items: Array.from({ length: 21 }, () => ({ ...items[0], name: 'tools' })) },
      });
    });
    await page.reload();
    await page.getByRole('button', { name: 'See what the next prune forgets' }).click();
    await page.getByText('The next prune forgets 63 snapshots.').waitFor();
  });

  it('of the stores has none green whose checks are not known', async () => {
    const page = await stage.open('viewerKey');
    await page.route('**/stores/second-site/maintenance', (route) => route.abort());
    await goTo(page, 'stores');
    const greenOf = (name: string) => page.getByRole('cell', { name }).locator('svg[color*=good]');
    await greenOf('archive local').waitFor();
    expect(await greenOf('second-site local').count()).toBe(0);
  });
});
