import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { globSync, mkdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  mountSmallDisk,
  needs,
  requireEtcd,
  requireSshd,
  SshServer,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runCommand, runJson } from '../support/command.ts';

const folder = temporaryFolder();

await describeWith(Promise.all([requireSshd(), requireEtcd()]), 'a full store', ([sshd]) => {
  let etcd: EtcdCluster;
  let ssh: SshServer;
  beforeAll(async () => {
    [etcd, ssh] = await Promise.all([EtcdCluster.start(), SshServer.start(sshd)]);
  });
  afterAll(() => Promise.all([etcd.stop(), ssh.stop()]));

  /** Creates a store with three snapshots that share no data. */
  async function makeStore(url: string) {
    const key = path.join(folder, randomBytes(4).toString('hex'));
    const env = {
      XDG_CACHE_HOME: folder,
      ETCD_KLOSET_STORE: url,
      ETCD_KLOSET_KEY_FILE: key,
    };
    await runJson(['init', '--generate-identity', key], env);
    const backUp = async () => {
      const client = await etcd.createClient();
      await client.compact(await client.put('key', randomBytes(500_000)), true);
      return runCommand(['backup', '--json', '--cluster', 'prod', '--endpoints', etcd.endpoints.join()], env);
    };
    for (let count = 0; count < 3; count++) expect((await backUp()).code).toBe(0);
    await runJson(['policy', 'set', '--keep-last', '100', '--yes'], env);
    return { env, backUp };
  }
  const FULL = { code: 1, stderr: expect.stringContaining('storage.full') as string };

  needs('mount').describe('on a disk without a free block', () => {
    it.each(['locally', 'over SFTP'])('is freed %s, and takes backups again', async (access) => {
      const disk = mountSmallDisk(4)!;
      try {
        const store = path.join(disk.folder, 'store');
        mkdirSync(store);
        if (access === 'over SFTP') spawnSync('chown', ['--reference', ssh.home, store]);
        const { env, backUp } = await makeStore(
          access === 'locally' ? store : ssh.url('x').replace(path.join(ssh.home, 'x'), store),
        );
        for (const file of globSync(`${store}/clusters/**`)) {
          const twoDaysEarlier = new Date(statSync(file).mtimeMs - 2 * 86_400_000);
          utimesSync(file, twoDaysEarlier, twoDaysEarlier);
        }
        expect(() => writeFileSync(path.join(disk.folder, 'other'), Buffer.alloc(5e6, 1))).toThrow('ENOSPC');
        expect(await backUp()).toMatchObject(FULL);
        // The changed times are an incident, which holds the snapshots against the retention rules.
        const snapshots = await runJson<{ snapshot: string }[]>(['snapshots'], env);
        const ids = snapshots.slice(0, -1).map(({ snapshot }) => snapshot);
        await runJson(['forget', ...ids, '--prune', '--cluster', 'prod', '--yes'], env);
        expect(await backUp()).toMatchObject({ code: 0 });
        await runJson(['check', '--read-data'], env);
      } finally {
        disk.remove();
      }
    });
  });
});
