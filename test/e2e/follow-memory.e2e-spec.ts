import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  clusterByName,
  issueWriterCredential,
  listSnapshots,
  readSegmentOutlines,
  writeCredentialFile,
} from '@etcd-kloset/kloset';
import { computeExpectedHashKV, deriveSnapshotAtRevision, openSnapshot } from '@etcd-kloset/restore';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { type RunningCommand, startCommand } from './support/command.ts';
import { makeTestStore, type TestStore } from './support/test-store.ts';

/** The follower holds the deleted keys twice, which takes 110 MB. */
const MAX_GROWTH_MB = 150;
const KEYS = 190_000;
const KEYS_PER_WRITE = 125;
const PREFIX = '/etcdctl-check-perf/';

/** The keys of `etcdctl check perf` have 276 bytes, and differ early. Their deletion is one message of 55 MB. */
function buildKey(): Buffer {
  return Buffer.concat([Buffer.from(PREFIX), randomBytes(9), Buffer.alloc(247)]);
}

await describeWith(requireEtcd(), 'the follow command', () => {
  let at: TestStore;
  let etcd: EtcdCluster;
  let keyFile: string;
  let follower: RunningCommand;

  beforeAll(async () => {
    // etcd gives a request five seconds plus two election timeouts, which the large deletion can exceed on a busy machine.
    const flags = ['--election-timeout=20000'];
    [at, etcd] = await Promise.all([makeTestStore(), EtcdCluster.start({ flags })]);
    keyFile = path.join(at.folder, 'writer.key');
    await writeCredentialFile(keyFile, issueWriterCredential(at.bundle, 'prod'));
  });
  afterAll(async () => {
    follower.process.kill('SIGKILL');
    await Promise.all([etcd.stop(), at.remove()]);
  });

  async function until(isSo: () => Promise<boolean>): Promise<void> {
    while (!(await isSo())) {
      if (follower.process.exitCode !== null) throw new Error((await follower.result).stderr);
      await sleep(2000);
    }
  }

  function readMemoryMb(field: 'VmRSS' | 'VmHWM'): number {
    const status = readFileSync(`/proc/${follower.process.pid!}/status`, 'utf8');
    return Math.round((Number(new RegExp(`${field}:\\s+(\\d+) kB`).exec(status)![1]) * 1024) / 1e6);
  }

  it(`stores one deletion of ${KEYS} keys with ${MAX_GROWTH_MB} MB more memory, and the state after it can be restored`, async () => {
    const cluster = clusterByName(at.store, at.owner, 'prod');
    const countSnapshots = async (): Promise<number> => (await listSnapshots([cluster])).snapshots.length;
    const untilStored = (revision: bigint): Promise<void> =>
      until(async () => (await readSegmentOutlines(cluster, new Date(1))).some(({ to }) => to >= revision));
    const client = await etcd.createClient();
    await client.put('/kept', 'value');
    for (let written = 0; written < KEYS; written += KEYS_PER_WRITE)
      await client.txn(Array.from({ length: KEYS_PER_WRITE }, () => ({ key: buildKey(), value: 'x' })));
    follower = startCommand([
      ...['follow', '--store', at.storeFolder, '--key-file', keyFile],
      ...['--interval', '2s', '--endpoints', etcd.endpoints.join(',')],
    ]);
    await until(async () => (await countSnapshots()) === 1);
    const base = await openSnapshot(at.store, at.owner, 'latest', 'prod');
    await untilStored(await client.put('/kept', 'changed'));
    const [beforeMb, earlierPeakMb] = [readMemoryMb('VmRSS'), readMemoryMb('VmHWM')];

    const { revision, deleted } = await client.delete(PREFIX, PREFIX.replace(/\/$/, '0'));
    expect(deleted).toBe(KEYS);
    await untilStored(revision);
    const peakMb = readMemoryMb('VmHWM');
    process.stderr.write(
      `The deletion began at ${beforeMb} MB. The peak was ${earlierPeakMb} MB before, and ${peakMb} MB after it.\n`,
    );

    const { hash } = await computeExpectedHashKV(await deriveSnapshotAtRevision(base, Number(revision)), 0);
    expect(hash).toBe((await client.hashKV()).hash);
    expect(peakMb - beforeMb).toBeLessThanOrEqual(MAX_GROWTH_MB);
  }, 600_000);
});
