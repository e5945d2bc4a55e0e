/* Runs the commands of the tutorial as they are printed, apart from the address of etcd. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  needs,
  requireEtcd,
  requireRedis,
  reserveFreePorts,
  RestoredEtcd,
  run,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { inRepository, listShellBlocks, text } from '../../shipping/support/repository.ts';
import { expectTranscript } from '../support/transcript.ts';

const PAGE = 'docs/services/tutorial.md';
const SNAPSHOT_LINE = /^\d{8}t\d{9}z-[0-9a-f]{8}\n$/;
const folder = temporaryFolder();

describe('README and the tutorial', () => {
  it('quote the files that the tutorial runs', () => {
    for (const page of ['README.md', 'docs/services/request-backups.md'])
      expect(text(page)).toContain(text('docs/examples/consume-events.mjs'));
    expect(text(PAGE)).toContain(text('docs/examples/tutorial.yaml').replace(/^#.*\n/, ''));
  });

  it('keep README below 1,000 words', () => {
    expect(text('README.md').trim().split(/\s+/).length).toBeLessThan(1000);
  });
});

await describeWith(
  Promise.all([requireEtcd('3.5'), requireRedis()]),
  'the tutorial',
  ([tools, redisServer]) => {
    const reaper = startReaper('');
    const children: ChildProcess[] = [];
    let etcd: EtcdCluster;
    let env: NodeJS.ProcessEnv;

    beforeAll(async () => {
      etcd = await EtcdCluster.start();
      await etcd.etcdctl(['put', 'order', 'paid']);
      for (const name of ['package.json', 'apps', 'docs', 'node_modules', 'tools'])
        symlinkSync(inRepository(name), path.join(folder, name));
      env = {
        PATH: process.env['PATH'],
        HOME: process.env['HOME'],
        ETCD_KLOSET_REDIS_SERVER: redisServer,
        ETCD_KLOSET_API_LISTEN_PORT: String((await reserveFreePorts(1))[0]),
        ETCD_KLOSET_OPS_PORT: '0',
      };
    });
    afterAll(async () => {
      for (const child of children.reverse().filter(({ stdout }) => !stdout!.closed)) {
        // The terminal sends Ctrl-C to the whole process group.
        process.kill(-child.pid!, 'SIGINT');
        await once(child, 'close');
      }
      reaper.cancelCleanup();
      await etcd.stop();
    });

    /** Starts a command that runs until Ctrl-C, and returns its output as soon as that matches. */
    async function startUntil(script: string, expected: RegExp): Promise<string> {
      const child = spawn('bash', ['-ec', script], { cwd: folder, env, detached: true });
      children.push(child);
      reaper.killOnExit(-child.pid!);
      let output = '';
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (bytes: Buffer) => (output += String(bytes)));
      await pollUntil(() => {
        if (child.stdout.closed) throw new Error(`The command has exited: ${output}`);
        return expected.test(output);
      });
      return output;
    }

    needs({ program: 'curl' }, { program: 'jq' }).it('leads from npm start to a restored etcd', async () => {
      const [start, source, register, gate, consume, restore, ...others] = listShellBlocks(PAGE).map(
        (block) => block.replace('127.0.0.1:2379', etcd.endpoints[0]!),
      );
      expect(others).toEqual([]);
      const runBlock = async (block: string): Promise<string> =>
        (await run('bash', ['-eo', 'pipefail', '-c', source! + block], { cwd: folder, env })).stdout;

      await startUntil(start!, /etcd-kloset is running/);
      await runBlock(register!);
      expect(await runBlock(gate!)).toMatch(SNAPSHOT_LINE);
      expectTranscript(PAGE, 'consumer', await startUntil(source! + consume!, /backup\.committed.*\n/));
      expectTranscript(PAGE, 'restore', (await runBlock(restore!)).replace('\r', ''));
      const restored = await RestoredEtcd.fromFile(tools, path.join(folder, 'etcd-kloset-data/shop.db'));
      try {
        expect((await restored.client.range('order')).count).toBe(1);
      } finally {
        await restored.stop();
      }

      const oneLiner = listShellBlocks('README.md').find((block) => block.startsWith('curl -isS'))!;
      expect(await runBlock(oneLiner)).toMatch(SNAPSHOT_LINE);
      const member = etcd.members[0]!;
      await member.kill();
      await member.removeData();
      await member.start({ extraFlags: ['--initial-cluster', `${member.name}=${member.peerUrl}`] });
      await expect(runBlock(oneLiner)).rejects.toMatchObject({
        stderr: expect.stringContaining('job.after-data-loss') as string,
      });
    });
  },
);
