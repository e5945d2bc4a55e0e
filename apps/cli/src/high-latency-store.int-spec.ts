import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  requireEtcd,
  requireSshd,
  SshServer,
  TcpProxy,
} from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, type Program, runProcess } from './testing/program.ts';

/**
 * The delay in each direction. It exceeds the processing time on both sides, so that sequential round trips
 * can be counted.
 */
const DELAY_MS = 50;
/** The number in docs/stores/sftp.md plus a margin, because concurrent requests can drift apart. */
const MAX_ROUND_TRIPS = 42;

await describeWith(
  Promise.all([requireEtcd(), requireSshd()]),
  'an SFTP store with high latency',
  ([tools, sshd]) => {
    let program: Program;
    let folder: string;
    let server: SshServer;
    let cluster: EtcdCluster;
    beforeAll(async () => {
      folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-far-'));
      [program, server, cluster] = await Promise.all([
        buildProgram(),
        SshServer.start(sshd),
        EtcdCluster.start(),
      ]);
      const client = await cluster.createClient();
      for (let i = 0; i < 300; i++) await client.put(`app/${i}`, 'x'.repeat(100));
    });
    afterAll(async () => {
      program.removeTemporaryBuild();
      await Promise.all([server.stop(), cluster.stop()]);
      rmSync(folder, { recursive: true, force: true });
    });

    const json = <T>(words: readonly string[]): Promise<T> =>
      program.runAndParseJson<T>(words, {
        env: { XDG_CACHE_HOME: path.join(folder, 'cache'), HOME: folder },
      });

    /** Counts the sequential round trips of the first backup to a new store. */
    async function countRoundTrips(name: string): Promise<number> {
      const url = server.url(name);
      const identity = path.join(folder, `${name}.key`);
      const writer = path.join(folder, `${name}-writer.key`);
      await json(['init', url, '--generate-identity', identity]);
      await json(['keys', 'writer', '--store', url, '--key-file', identity, '--output', writer]);
      const proxy = await TcpProxy.start(server.port);
      try {
        proxy.setLinkSpeed({ delayMs: DELAY_MS });
        const far = url
          .replace(`:${server.port}/`, `:${proxy.port}/`)
          .replace(/known-hosts=[^&]*/, `fingerprint=${encodeURIComponent(server.fingerprint)}`);
        const { proof } = await json<SnapshotDocument>([
          ...['backup', '--store', far, '--key-file', writer, '--cluster', 'prod'],
          ...['--endpoints', cluster.endpoints[0]!],
        ]);
        expect(proof).toBe('proven');
        return proxy.roundTrips;
      } finally {
        await proxy.close();
      }
    }

    it('needs no more sequential round trips for a first backup than documented', async () => {
      let roundTrips = await countRoundTrips('store-0');
      // A busy machine can only increase the count, so the best of several runs is used.
      for (let i = 1; i < 20 && roundTrips >= MAX_ROUND_TRIPS; i++)
        roundTrips = Math.min(await countRoundTrips(`store-${i}`), roundTrips);
      expect(roundTrips).toBeGreaterThan(20);
      expect(roundTrips).toBeLessThan(MAX_ROUND_TRIPS);
    });

    it('is recognised as the same store under another path', async () => {
      await json(['init', server.url('named'), '--generate-identity', path.join(folder, 'named.key')]);
      symlinkSync('named', path.join(server.home, 'renamed'));
      const copy = ['copy', '--from', server.url('named'), '--to', server.url('renamed')];
      expect(await program.run(copy, { env: { HOME: folder } })).toMatchObject({
        code: 2,
        stderr: expect.stringContaining('are the same store') as string,
      });
      expect(readdirSync(path.join(server.home, 'named')).sort()).toEqual(['.tmp', 'keys', 'kloset.json']);
    });

    it('can be restored on the other members with the printed command', async () => {
      const at = (name: string): string => path.join(folder, name);
      const owner = ['--store', server.url('restored'), '--key-file', at('restored.key')];
      await json(['init', server.url('restored'), '--generate-identity', at('restored.key')]);
      await json(['backup', ...owner, '--cluster', 'prod', '--endpoints', cluster.endpoints[0]!]);
      const { otherMembers } = await json<{ otherMembers: { command: string }[] }>([
        ...['restore', 'latest', ...owner, '--data-dir', at('data'), '--etcdutl', tools.etcdutl!],
        ...['--name', 'm1', '--initial-cluster', 'm1=http://127.0.0.1:11,m2=http://127.0.0.1:12'],
      ]);
      rmSync(at('data'), { recursive: true });
      mkdirSync(at('bin'));
      const launcher = `#!/bin/sh\nexec "${process.execPath}" "${program.folder}/etcd-kloset.js" "$@"\n`;
      writeFileSync(at('bin/etcd-kloset'), launcher, { mode: 0o755 });
      const env = { PATH: `${at('bin')}:/usr/bin:/bin`, ETCD_KLOSET_ETCDUTL: tools.etcdutl!, HOME: folder };
      expect(await runProcess('/bin/sh', ['-c', otherMembers[0]!.command], { env })).toMatchObject({
        code: 0,
      });
      expect(readdirSync(at('data'))).toEqual(['member']);
    });
  },
);
