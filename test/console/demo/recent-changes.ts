import { type components } from '@etcd-kloset/client';
import { goTo } from '../support/browser.ts';
import { type DemoFixture } from '../support/describe-console.ts';
import { createWorkstation } from '../support/workstation.ts';

export function defineRecentChangesTests(fixture: DemoFixture, folder: string): void {
  it('shows the same entries, changes and commands as `revert`', async () => {
    const workstation = await createWorkstation(folder, fixture.demo, { PATH: process.env['PATH']! });
    const output = await workstation.run(
      `etcd-kloset revert --list --since '24h ago' --store ${fixture.demo.state}/store --cluster shop-us --key-file identity.txt --json`,
    );
    const { bursts } = JSON.parse(output) as { bursts: components['schemas']['Bursts']['items'] };
    expect(bursts.flatMap(({ changes }) => changes.map(({ object }) => object)).join()).toContain('vouchers');

    const page = await fixture.open('adminKey');
    await goTo(page, 'clusters/shop-us/changes?since=24h ago');
    for (const summary of await page.locator('.finding summary').all()) await summary.click();
    const shown = await page.locator('.finding').all();
    expect(shown).toHaveLength(bursts.length);
    for (const [index, { summary, changes, command }] of bursts.toReversed().entries()) {
      const burst = shown[index]!;
      expect(await burst.innerText()).toContain(summary);
      expect((await burst.getByLabel('Changes').innerText()).split('\n').map((line) => line.trim())).toEqual(
        changes.map(({ change, object, fields }) => `${change} ${object} ${fields.join(', ')}`.trim()),
      );
      expect(await burst.getByLabel('Revert').innerText()).toBe(command);
    }
  });

  it('gives a deleted namespace the same size as the link of its alert, a search and the manifest', async () => {
    const page = await fixture.open('readerKey');
    await goTo(page, 'clusters/shop-us/changes?since=24h ago');
    const summary = await page.getByText(/^namespace checkout deleted, and \d+ more\.$/).innerText();
    const count = Number(/\d+/.exec(summary)![0]) + 1;
    const button = page.getByRole('button', { name: /^Restore all/ });
    await goTo(page, 'clusters/shop-us/deleted?search=checkout');
    expect(await button.innerText()).toBe(`Restore all ${count}…`);
    await goTo(page, 'clusters/shop-us');
    await page.getByText(/The namespace checkout was deleted after revision \d+\.$/).waitFor();
    await page.getByRole('link', { name: 'Restore deleted objects…' }).click();
    expect(await button.innerText()).toBe(`Restore all ${count}…`);
    await button.click();
    await page.getByRole('switch', { name: 'Include Secrets' }).click();
    await page.getByRole('button', { name: `Download ${count} objects` }).waitFor();
  });
}
