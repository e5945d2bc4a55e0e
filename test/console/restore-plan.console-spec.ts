import path from 'node:path';
import { describeWith, EtcdCluster } from '@etcd-kloset/testing';
import {
  type ArrangedScenario,
  arrangeScenarios,
  BUMP,
  NOT_BUMPED,
  SCENARIO_NAMES,
} from '../e2e/support/restore-scenarios.ts';
import { goTo } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';

await describeWith(requirePrograms(), 'the restore plan on the restore page', (programs) => {
  const install = useEmptyInstall(programs);
  let scenarios: ReadonlyMap<string, ArrangedScenario>;

  beforeAll(async () => {
    const { state } = install.services;
    const store = { folder: path.join(state, 'store'), identityFile: path.join(state, 'identity.txt') };
    const etcd = await EtcdCluster.start();
    try {
      scenarios = await arrangeScenarios(store, { endpoint: etcd.endpoints[0]!, tools: etcd.tools }, '');
    } finally {
      await etcd.stop();
    }
  });

  it.each(SCENARIO_NAMES)('agrees with the table for %s', async (name) => {
    const { request, expected } = scenarios.get(name)!;
    const { cluster, snapshot, revision = '', time = '' } = request;
    const page = await install.open();
    await goTo(page, `clusters/${cluster}?recovery=${snapshot}&revision=${revision}&time=${time}`);
    const main = page.getByRole('main');
    if ('code' in expected) {
      await main.getByRole('alert').getByText(expected.message).first().waitFor();
      expect(await main.locator('pre').count()).toBe(0);
    } else {
      await main.locator('pre').first().waitFor();
      await main.getByText('Checking the data of this restore point').waitFor({ state: 'detached' });
      const status = await main.getByRole('status').filter({ hasText: 'Restores the state of' }).innerText();
      const { verification, notes } = expected;
      // The first procedure uses `recover`, which always bumps the revision.
      const bumpRevision = expected.bumpRevision || BUMP;
      const warnings = expected.warnings.filter((each) => each !== NOT_BUMPED);
      expect(status).toMatch(
        new RegExp(
          `revision ${expected.revision}\\s+${verification === 'verified' ? 'verified' : 'unverified'}`,
        ),
      );
      const findings = main.locator('.finding').filter({ hasText: 'Check this restore point' });
      const shown = await findings
        .or(main.getByRole('alert').filter({ hasText: /may be wrong/ }))
        .allInnerTexts();
      expect(shown.map((text) => text.toLowerCase())).toEqual(
        warnings.map((text): unknown => expect.stringContaining(text.toLowerCase())),
      );
      expect(/bumped by ([\d,]+)/.exec(status)?.[1]).toBe(bumpRevision.toLocaleString('en'));
      for (const note of notes) expect(await main.innerText()).toContain(note);
    }
  });

  it('warns that a download does not bump the revision outside Kubernetes', async () => {
    const { request } = [...scenarios.values()].find(
      ({ expected }) => 'warnings' in expected && expected.warnings.includes(NOT_BUMPED),
    )!;
    const page = await install.open();
    await goTo(page, `clusters/${request.cluster}?recovery=${request.snapshot}&procedure=download`);
    expect(await page.getByText(NOT_BUMPED).innerText()).toContain('--bump-revision');
  });
});
