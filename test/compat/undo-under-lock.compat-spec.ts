import path from 'node:path';
import { EtcdCluster, MinioServer, needs, requireMinio, run, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand, runJson } from '../e2e/support/command.ts';
import { buildEarlierRelease, RELEASE_0_4 } from './support/earlier-release.ts';

const release = await buildEarlierRelease(RELEASE_0_4);
const suite = needs({ description: 'the full Git history', isMet: release !== undefined }).describe;
const keyFile = path.join(temporaryFolder(), 'owner.key');

suite('a snapshot whose `forgotten` marker is locked for longer than its record', () => {
  let etcd: EtcdCluster;
  let minio: MinioServer;
  beforeAll(async () => {
    [etcd, minio] = await Promise.all([EtcdCluster.start(), MinioServer.start(await requireMinio())]);
    await minio.makeBucket('locked', { objectLock: true });
  });
  afterAll(() => Promise.all([etcd.stop(), minio.stop()]));

  it('survives the prune of 0.4.0 after an undo, and is protected again by the next extension', async () => {
    const store = minio.url('locked');
    const withLock = `--store=${store}&lock=compliance:30d`;
    const env = {
      ...minio.credentials,
      AWS_EC2_METADATA_DISABLED: 'true',
      ETCD_KLOSET_STORE: store,
      ETCD_KLOSET_KEY_FILE: keyFile,
    };
    const backUp = () =>
      runJson<{ snapshot: string }>(
        ['backup', '--cluster', 'prod', '--endpoints', etcd.endpoints.join()],
        env,
      );
    await runJson(['init', '--generate-identity', keyFile], env);
    const { snapshot } = await backUp();
    await backUp();
    await runJson(['forget', snapshot, withLock], env);
    await runJson(['forget', snapshot, '--undo', withLock], env);
    await expect(
      run(process.execPath, [path.join(release!, 'apps/cli/src/main.ts'), 'prune'], {
        env: { ...process.env, ...env },
      }),
    ).rejects.toThrow(/does not recognize/);
    await runJson(['prune'], env);
    expect((await runCommand(['snapshots'], env)).stdout).toContain(snapshot);

    const readStatus = () => runJson(['status', withLock], env);
    expect(await readStatus()).toMatchObject({ clusters: [{ protectedUntil: null }] });
    const { protectedUntil } = await runJson<{ protectedUntil: string }>(['locks', 'extend', withLock], env);
    expect(Math.round((Date.parse(protectedUntil) - Date.now()) / 86_400_000)).toBe(30);
    expect(await readStatus()).toMatchObject({ clusters: [{ protectedUntil }] });
  });
});
