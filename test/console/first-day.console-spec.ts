import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { bodyOf } from '@etcd-kloset/client';
import { describeWith, EtcdCluster } from '@etcd-kloset/testing';
import { type Page } from 'playwright-core';
import { clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';
import { waitUntil } from './support/wait-until.ts';

await describeWith(requirePrograms(), 'the first day with the console', (programs) => {
  let etcd: EtcdCluster;
  const received: string[] = [];
  let status = 200;
  const receiver = createServer((request, response) => {
    void text(request).then((body) => response.writeHead(status).end(String(received.push(body))));
  });
  const install = useEmptyInstall(programs, async (folder) => {
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    const urlFile = path.join(folder, 'slack-url');
    await writeFile(urlFile, `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/hook`, {
      mode: 0o600,
    });
    return {
      webhooks: [
        { name: 'on-call', format: 'slack', urlFile, allowPrivate: true, events: ['cluster.changed'] },
      ],
    };
  });
  beforeAll(async () => {
    etcd = await EtcdCluster.start({ tls: 'mutual' });
    await etcd.etcdctl(['put', '/greeting', 'hello']);
  });
  afterAll(async () => {
    receiver.close().closeAllConnections();
    await etcd.stop();
  });

  const field = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true });
  const upload = async (page: Page, label: string, file: string): Promise<void> => {
    const chooser = page.waitForEvent('filechooser');
    await page.getByRole('button', { name: `Upload file: ${label}` }).click();
    await (await chooser).setFiles(file);
    await page
      .getByRole('textbox', { name: label })
      .and(page.locator('textarea:not(:placeholder-shown)'))
      .waitFor();
  };

  it('shows the key and the command for a cluster that backs itself up', async () => {
    const page = await install.open();
    await page.getByRole('link', { name: 'Add cluster' }).click();
    await page.getByRole('radio', { name: "The cluster's own hosts" }).check();
    await field(page, 'Name').fill('edge-1');
    await page.getByRole('button', { name: 'Show command' }).click();
    const download = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Download writer.key' }).click();
    expect(await readFile(await (await download).path(), 'utf8')).toContain('cluster "edge-1" only');
    expect(await page.getByLabel('Command', { exact: true }).innerText()).toMatch(
      /^etcd-kloset setup .*--cluster edge-1/,
    );
    expect(await findAccessibilityProblems(page)).toEqual([]);
  });

  it('leads from an empty install to a verified backup of a TLS etcd', async () => {
    const page = await install.open();
    await page.getByText('No clusters yet').waitFor();
    await page.getByRole('link', { name: 'Add cluster' }).click();
    await page.getByRole('radio', { name: 'Enter endpoints and certificates' }).check();
    await field(page, 'Name').fill('prod');
    await field(page, 'Endpoints').fill(etcd.endpoints.join('\n'));
    await field(page, 'CA certificate').fill(await readFile(etcd.certificates!.ca, 'utf8'));
    await page.getByRole('button', { name: 'Test connection' }).click();
    const result = page.getByRole('region', { name: 'Connection test' });
    await result.getByText('Connection failed').waitFor();
    expect(await result.innerText()).toContain('client certificate');
    expect(await field(page, 'Client certificate').getAttribute('aria-invalid')).toBe('true');

    await upload(page, 'Client certificate', etcd.clientCertificate!.cert);
    await upload(page, 'Client private key', etcd.clientCertificate!.key);
    await page.getByRole('button', { name: 'Test connection' }).click();
    await result.getByText('Connection successful').waitFor();
    await field(page, 'Schedule').fill('every hour');
    await page.getByText(/cron expression/).waitFor();
    await field(page, 'Schedule').fill('30 2 * * *');
    await page.getByText(/^Next runs: .*02:30 UTC$/).waitFor();
    await field(page, 'Recovery point objective (RPO)').fill('26h');
    await page.getByRole('combobox', { name: 'Retention' }).selectOption('Keep 24 hourly, 7 daily');
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.getByRole('button', { name: 'Add cluster and back up' }).click();

    await page.getByText('Healthy', { exact: true }).waitFor();
    await page.getByText('(RPO 1 d 2 h)').waitFor();
    await page.getByText('Keep 24 hourly, 7 daily').waitFor();
    await page.getByRole('row').filter({ hasText: 'Backed up' }).getByRole('link').first().click();
    await page.getByRole('region', { name: 'Verification' }).getByText('matches', { exact: true }).waitFor();
  });

  it('accepts certificates as people paste them, and shows each mistake beside its field', async () => {
    const page = await install.open();
    await page.getByRole('link', { name: 'Add cluster' }).click();
    await page.getByRole('radio', { name: 'Enter endpoints and certificates' }).check();
    const [ca, cert, key] = await Promise.all(
      [etcd.certificates!.ca, etcd.clientCertificate!.cert, etcd.clientCertificate!.key].map((file) =>
        readFile(file, 'utf8'),
      ),
    );
    await field(page, 'Name').fill('staging');
    await field(page, 'Endpoints').fill(`--endpoints=${etcd.endpoints.join()}`);
    await field(page, 'CA certificate').fill(ca!.replace(/^/gm, '      '));
    await field(page, 'Client certificate').fill(`tls.crt: ${btoa(cert!)}`);
    await field(page, 'Client private key').fill(JSON.stringify(key));
    await page.getByRole('button', { name: 'Test connection' }).click();
    await page.getByText('Connection successful').waitFor();
    await field(page, 'TLS server name').fill('localhost');
    await page.getByText('Connection successful').waitFor({ state: 'detached' });

    for (const [name, value, message] of [
      ['Schedule', '61 * * * *', 'The schedule is not a cron expression'],
      ['Schedule time zone', 'Mars', 'This is not a known time zone'],
      ['Endpoints', 'ftp://etcd', 'Endpoint 1 is not an endpoint of etcd'],
      ['CA certificate', key!, 'This text is not a certificate: it starts with BEGIN'],
      ['Client private key', key!.slice(0, 100), 'The private key is incomplete or corrupt'],
      ['Recovery point objective (RPO)', '5s', 'Enter a duration from 1m to 366d.'],
      ['Labels', 'my team=shop', 'A label has a name with other characters'],
      ['Name', 'prod', 'Another cluster has this name.'],
    ] as const) {
      const before = await field(page, name).inputValue();
      await field(page, name).fill(value);
      await page.getByRole('button', { name: 'Add cluster and back up' }).click();
      await page.getByText(message).waitFor();
      await field(page, name).and(page.locator('[aria-invalid="true"]:focus')).waitFor();
      expect(await page.getByRole('main').innerText()).not.toMatch(
        /Invalid request body|Invalid parameter|credentials\./,
      );
      await field(page, name).fill(before);
      await page.getByText(message).waitFor({ state: 'detached' });
    }
  });

  it('shows the warnings about a saved schedule', async () => {
    const page = await install.open();
    await goTo(page, 'clusters/prod/settings');
    await field(page, 'Recovery point objective (RPO)').fill('1h');
    await page.getByRole('button', { name: 'Save changes' }).click();
    await page.getByRole('alert').getByText('will miss the RPO').first().waitFor();
  });

  it('edits the cluster with its stored credentials, but asks for the key again for a new endpoint', async () => {
    const page = await install.open();
    await goTo(page, 'clusters/prod/settings');
    expect(await field(page, 'Client private key').inputValue()).toBe('');
    await field(page, 'Recovery point objective (RPO)').fill('2d');
    await page.getByRole('button', { name: 'Save changes' }).click();
    await page.getByText('(RPO 2 d)').waitFor();
    await page.getByRole('button', { name: 'Test connection' }).click();
    await page.getByText('Connection successful').waitFor();

    await page.getByRole('link', { name: 'Settings' }).click();
    await field(page, 'Endpoints').fill(etcd.endpoints[0]!.replace('127.0.0.1', 'localhost'));
    await page.getByRole('button', { name: 'Save changes' }).click();
    await page.getByText('The private key must be entered again, because the endpoints').waitFor();
    await upload(page, 'Client private key', etcd.clientCertificate!.key);
    await page.getByRole('button', { name: 'Save changes' }).click();
    await page.getByRole('heading', { name: 'Timeline' }).waitFor();
  });

  it('sends a test notification', async () => {
    const page = await install.open();
    await page.getByRole('link', { name: 'Notifications' }).click();
    const before = received.length;
    await page.getByRole('region', { name: 'on-call' }).getByRole('button', { name: 'Send test' }).click();
    await page.getByText('Test delivered').waitFor();
    expect(received.slice(before)).toContainEqual(expect.stringMatching(/test/i));
    expect(await findAccessibilityProblems(page)).toEqual([]);
  });

  it('shows a notification that the receiver refused, and sends it again', async () => {
    const page = await install.open();
    status = 400;
    const api = clientOf({ apiUrl: install.services.address, apiKey: install.services.adminKey });
    await bodyOf(
      api.POST('/v1/clusters/{cluster}/schedule/pause', { params: { path: { cluster: 'prod' } } }),
    );
    await waitUntil(async () => (await bodyOf(api.GET('/v1/webhooks/dead-letters'))).items.length > 0);
    status = 200;
    const before = received.length;
    await page.getByRole('link', { name: 'Notifications', exact: true }).click();
    await page.getByRole('button', { name: 'Retry' }).click();
    await page.getByText('None. A notification appears here').waitFor();
    await waitUntil(() => Promise.resolve(received.length > before));
  });

  it('removes the cluster and keeps its snapshots', async () => {
    const page = await install.open();
    await goTo(page, 'clusters/prod/settings');
    await page.getByRole('button', { name: 'Retire cluster…' }).click();
    await page.getByRole('button', { name: 'Yes, retire this cluster' }).click();
    await page.getByText('No clusters yet').waitFor();
    await page.getByRole('link', { name: 'Snapshots' }).click();
    await page.getByRole('row').filter({ hasText: 'prod' }).first().waitFor();
  });
});
