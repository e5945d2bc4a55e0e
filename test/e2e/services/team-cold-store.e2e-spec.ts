import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findCommands } from '@etcd-kloset/cli/testing';
import {
  describeWith,
  EtcdCluster,
  MotoServer,
  requireEtcd,
  requireMoto,
  requireRedis,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { runCommand, runJson } from '../support/command.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const tools = Promise.all([requireRedis(), requireMoto(), requireEtcd()]);

await describeWith(
  tools,
  'a versioned bucket with cold chunks, through the API,',
  ([redisServer, motoProgram]) => {
    let etcd: EtcdCluster;
    let moto: MotoServer;
    let system: TestSystem;
    let throughApi: string[];
    let asOwner: string[];
    let teamEnv: NodeJS.ProcessEnv;

    const backUp = (): Promise<{ snapshot: string }> =>
      runJson(['backup', ...asOwner, '--endpoints', etcd.endpoints[0]!], { ...moto.credentials });

    beforeAll(async () => {
      [etcd, moto] = await Promise.all([EtcdCluster.start(), MotoServer.start(motoProgram)]);
      await moto.makeBucket('cold', { objectLock: true });
      const places = { main: { url: `${moto.url('cold', 'etcd')}&chunk-class=GLACIER` } };
      system = await TestSystem.start({
        redisServer,
        stores: ['main'],
        places,
        env: { ...moto.credentials },
        roles: ['operator'],
      });
      asOwner = [...storeArguments(system.stores['main']!), '--cluster', 'prod'];
      await etcd.etcdctl(['put', 'order', 'paid']);
      await backUp();
      await system.run('api', { ...moto.credentials });
      throughApi = ['--api', system.apiUrl, '--cluster', 'prod'];
      teamEnv = { ETCD_KLOSET_API_KEY: system.apiKey, XDG_CACHE_HOME: system.folder };
      await pollUntil(async () => (await runCommand(['snapshots', ...throughApi], teamEnv)).code === 0, {
        intervalMs: 500,
      });
    });
    afterAll(async () => {
      await system.stop();
      await Promise.all([etcd.stop(), moto.stop()]);
    });

    it('prints a command that retrieves the chunks, and restores the same file as the owner', async () => {
      const [teamFile, ownerFile] = ['team.db', 'owner.db'].map((name) => path.join(system.folder, name)) as [
        string,
        string,
      ];
      const { code, stdout } = await runCommand(
        ['restore', 'latest', ...throughApi, '--output', teamFile],
        teamEnv,
      );
      expect(code).toBe(4);
      expect(await runCommand([...findCommands(stdout)[0]!.words, '--thaw-wait'], teamEnv)).toMatchObject({
        code: 0,
      });
      await runJson(['restore', 'latest', ...asOwner, '--output', ownerFile], { ...moto.credentials });
      expect(readFileSync(teamFile).equals(readFileSync(ownerFile))).toBe(true);
    });

    it('reads the versions for --as-of and for the status', async () => {
      // S3 lists whole seconds.
      await sleep(1100);
      const asOf = new Date().toISOString();
      await sleep(1100);
      await backUp();
      expect(await runJson(['snapshots', ...throughApi], teamEnv)).toHaveLength(2);
      expect(await runJson(['snapshots', ...throughApi, '--as-of', asOf], teamEnv)).toHaveLength(1);
      expect(await runJson(['status', ...throughApi], teamEnv)).toMatchObject({ ok: true });
    });
  },
);
