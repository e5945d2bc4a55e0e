import path from 'node:path';
import { EtcdCluster, MinioServer, needs, requireMinio, run, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand, runJson } from '../e2e/support/command.ts';
import { buildEarlierRelease, EARLIER_NODE, RELEASE_0_4 } from './support/earlier-release.ts';

const release = await buildEarlierRelease(RELEASE_0_4);
const suite = needs({ description: 'the full Git history', isMet: release !== undefined }).describe;
const folder = temporaryFolder();

for (const kind of ['folder', 'locked bucket'])
  suite(`the owner's policy in a ${kind}`, () => {
    const [owner, host, writer] = ['owner', 'host', 'writer'].map(
      (name) => `--key-file=${path.join(folder, `${kind}-${name}`)}`,
    ) as [string, string, string];
    let minio: MinioServer | undefined;
    let etcds: EtcdCluster[];
    let env: NodeJS.ProcessEnv;
    const ids: string[] = [];

    const command = (...words: string[]) => runCommand(words, env);
    const older = (...words: string[]) =>
      run(EARLIER_NODE, [path.join(release!, 'apps/cli/src/main.ts'), ...words], {
        env: { ...process.env, ...env },
      });
    const backUp = async (etcd: EtcdCluster, ...words: string[]): Promise<string> =>
      (
        await runJson<{ snapshot: string }>(
          ['backup', writer, '--endpoints', etcd.endpoints.join(), ...words],
          env,
        )
      ).snapshot;
    const listIds = async (): Promise<string[]> =>
      (await command('snapshots', writer)).stdout.match(/^\d{8}t\S+/gm) ?? [];

    beforeAll(async () => {
      etcds = await Promise.all([EtcdCluster.start(), EtcdCluster.start()]);
      for (const [index, etcd] of etcds.entries()) {
        const client = await etcd.createClient();
        for (let key = 0; key < 5; key++) await client.put(`/cluster-${index}/${key}`, 'value');
      }
      if (kind !== 'folder') minio = await MinioServer.start(await requireMinio());
      await minio?.makeBucket('locked', { objectLock: true });
      const store = minio ? `${minio.url('locked', 'prod')}&lock=compliance:1d` : path.join(folder, 'store');
      env = { ...minio?.credentials, AWS_EC2_METADATA_DISABLED: 'true', ETCD_KLOSET_STORE: store };
      await runJson(['init', owner.replace('key-file', 'generate-identity')], env);
      await runJson(['keys', 'maintenance', owner, host.replace('key-file', 'output')], env);
      await runJson(['keys', 'writer', owner, writer.replace('key-file', 'output')], env);
      env['ETCD_KLOSET_CLUSTER'] = 'prod';
      await runJson(['policy', 'set', owner, '--keep-last', '5', '--keep-change-log', '30d', '--yes'], env);
      while (ids.length < 3) ids.push(await backUp(etcds[0]!));
    });
    afterAll(() => Promise.all([minio?.stop(), ...etcds.map((etcd) => etcd.stop())]));

    it('is the default of forget, and changes only with the owner key and a confirmation', async () => {
      expect((await command('forget', host, '--prune')).stdout).toContain('kept 3 snapshots, forgot 0');
      expect((await command('policy', 'set', host, '--keep-last', '1', '--yes')).stderr).toContain(
        'this key cannot change retention',
      );
      expect((await command('policy', 'set', owner, '--keep-last', '1')).stderr).toContain(
        'THIS REMOVES 2 of 3 snapshots',
      );
      expect((await command('policy', 'show', writer)).stdout).toMatch(/retention +--keep-last 5/);
    });

    it('survives the forget and prune of 0.4.0, which still backs up and checks', async () => {
      await older('backup', writer, '--endpoints', etcds[0]!.endpoints.join());
      ids.push((await listIds()).at(-1)!);
      await older('check', writer);
      await expect(
        older('forget', host, '--keep-last', '1', '--prune', '--keep-change-log', '0'),
      ).rejects.toThrow(/does not recognize/);
      expect(await listIds()).toEqual(ids.slice(-1));
      expect((await command('prune', host)).code).toBe(1);
      await runJson(['policy', 'reverse', owner, '--yes'], env);
      expect(await listIds()).toEqual(ids);
      await runJson(['check', owner], env);
    });

    it('reports a host that replaces the history, until the owner reverses it', async () => {
      const backUpAfterChange = async (etcd: EtcdCluster): Promise<string> => {
        expect((await command('backup', writer, '--endpoints', etcd.endpoints.join())).code).toBe(3);
        return (await listIds()).at(-1)!;
      };
      const unconfirmedId = await backUpAfterChange(etcds[1]!);
      await runJson(['confirm', `new-cluster/${ids.at(-1)!}`, writer, '--yes'], env);
      await backUp(etcds[1]!);
      expect((await command('forget', host, ...ids, '--prune', '--yes')).code).toBe(1);
      ids.push(unconfirmedId, await backUpAfterChange(etcds[0]!));
      const { code, stdout } = await command('status', host, '--json');
      expect([code, stdout]).toEqual([
        1,
        expect.stringMatching(/policy.violated[^]*a maintenance key.*forgot/),
      ]);
      expect((await command('policy', 'show', writer)).stdout).toMatch(
        /HOLD: .* does not continue the cluster/,
      );
      const violation = /violation\/\S+/.exec((await command('confirm', host, '--dry-run')).stdout)![0];
      expect((await command('confirm', violation, host, '--yes')).stderr).toContain('cannot confirm');
      await runJson(['policy', 'reverse', owner, '--yes'], env);
      expect(await listIds()).toEqual(ids);
      await backUp(etcds[0]!);
      expect(await runJson(['get', 'latest', '/cluster-0/0', owner], env)).toBeDefined();
      expect(await runJson(['status', writer], env)).toBeDefined();
    });
  });
