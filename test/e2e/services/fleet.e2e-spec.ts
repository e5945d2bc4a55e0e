/* The real programs on a cluster that backs itself up. libs/protection/health tests their readers on many more faults. */
import { renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { text } from '../../shipping/support/repository.ts';
import { runCommand } from '../support/command.ts';
import { flipBit } from '../support/monitoring/backup-failures.ts';
import { HostUnits } from '../support/monitoring/host-units.ts';
import { Installation } from '../support/monitoring/installation.ts';

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'status, the units and the API', () => {
  let site: Installation;
  let units: HostUnits;

  async function expectAgreement(firstCode: string | undefined): Promise<void> {
    const { stdout } = await site.runCommand(['status', '--json']);
    const { problems } = JSON.parse(stdout) as { problems: { code: string; cause: string }[] };
    expect(problems[0]?.code).toBe(firstCode);
    const format = (list: typeof problems): string =>
      list
        .filter(({ code }) => code !== 'redis.emptied')
        .map(({ code, cause }) => `${code} ${cause}`)
        .sort()
        .join();
    await site.until(
      `the API lists ${format(problems)}`,
      async () => format(await site.listProblems()) === format(problems),
      60_000,
    );
  }

  beforeAll(async () => {
    site = new Installation();
    await site.start({ etcd: { members: 3 } });
    units = await HostUnits.start(site);
    site.configure((configuration) => (configuration.clusters = {}));
    await site.configureSigningKey();
    await site.backUp();
    await site.run(['api']);
  });
  afterAll(() => site.stop());

  it('report the result of a check on the command line, also after Redis is emptied', async () => {
    const [chunk] = site.listObjects('chunks');
    await flipBit(chunk!);
    await site.runCommand(['check', '--read-data']);
    await expectAgreement('store.damaged');
    expect(await units.monitor()).toEqual(['[CRITICAL] Damaged backups']);
    await site.end('api', 'kill');
    await site.system.redis.client.flushall();
    await site.run(['api']);
    await expectAgreement('store.damaged');
    await flipBit(chunk!);
    await site.command(['repair']);
    await site.command(['check', '--read-data']);
    await expectAgreement(undefined);
    expect(await units.monitor()).toEqual(['[RESOLVED] Damaged backups']);
  });

  it('report a backup that fails on every host as one incident', async () => {
    for (const host of units.names)
      expect(
        await units.runDueBackup(host, {
          ETCD_KLOSET_ENDPOINTS: site.etcd.endpoints[0]!.replace(/^(http:\/\/)?/, 'https://'),
          ETCD_KLOSET_CACERT: path.join(site.folder, 'missing'),
        }),
      ).toMatchObject({ code: 1 });
    await expectAgreement('backup.failed');
    expect(await units.monitor()).toEqual(['[CRITICAL] Backup failed: unusable certificate or key for etcd']);
    await site.backUp();
    await expectAgreement(undefined);
    expect(await units.monitor()).toEqual(['[RESOLVED] Backup failed: unusable certificate or key for etcd']);
  });

  it("keep a cluster's labels after the manual's procedure for a lost management cluster", async () => {
    await site.call('PATCH', '/v1/clusters/prod', { labels: { team: 'shop' } });
    await site.end('api', 'kill');
    await site.system.redis.client.flushall();
    const { folder, identityFile, writerKeyFile } = site.store;
    for (const file of ['signing.key', 'signing.key.pub']) rmSync(path.join(site.folder, file));
    rmSync(writerKeyFile);
    const procedure = text('docs/services/management-cluster.md').split('## Install in a new')[1]!;
    const toArgument = (word: string): string =>
      ({ '"$STORE"': folder, '~/etcd-owner.key': identityFile, '"$KEYS/writer.key"': writerKeyFile })[word] ??
      word.replace(/^"\$KEYS(.*)"$/, `${site.folder}$1`);
    for (const [, line] of procedure.matchAll(/^ *etcd-kloset (.*)$/gm))
      expect(
        await runCommand([
          ...line!.split(' ').map(toArgument),
          ...(line!.startsWith('services sign ') ? ['--yes'] : []),
        ]),
      ).toMatchObject({ code: 0 });
    await site.run(['api']);
    expect((await site.readCluster()).labels).toEqual({ team: 'shop' });
    await expectAgreement(undefined);
  });

  it('report an outage of the store from each host that has it', async () => {
    await site.end('api');
    await site.etcd.members.find(({ name }) => name === units.names[0])!.stop();
    const { folder } = site.store;
    renameSync(folder, `${folder}-moved`);
    expect(await units.monitor([units.names[2]!])).toEqual(['[CRITICAL] Store unavailable']);
    expect(await units.monitor([units.names[1]!])).toEqual(['[CRITICAL] Store unavailable']);
    renameSync(`${folder}-moved`, folder);
    expect(await units.monitor(units.names.slice(1))).toEqual([
      '[RESOLVED] Store unavailable',
      '[RESOLVED] Store unavailable',
    ]);
  });
});
