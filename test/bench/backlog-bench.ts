/**
 * Measures what an incremental backup and a follower's catch-up cost etcd when many revisions are uncompacted, relative
 * to a full snapshot. Each load is a number of writes and their size in bytes.
 *
 *   npm run bench -- backlog [--megabytes=400] [--etcd=3.5] [--loads=20000x400,250x1000000]
 */
import { randomBytes } from 'node:crypto';
import { backupCluster } from '@etcd-kloset/backup';
import { followCluster } from '@etcd-kloset/change-log';
import { clusterByName } from '@etcd-kloset/kloset';
import { EtcdCluster, type EtcdVersion, fillEtcdWithKubeObjects } from '@etcd-kloset/testing';
import { forEachConcurrently, pollUntil } from '@etcd-kloset/timing';
import { makeTestStore } from '../e2e/support/test-store.ts';
import { type EtcdBurden, measureEtcdBurden } from './etcd-burden.ts';
import { formatMegabytes, numberOption, printMeasurement, textOption } from './report.ts';

/** The first three are just within the limit for a database of 400 MB, and the others are beyond it. */
const DEFAULT_LOADS = '18000x400,7000x3000,55x1000000,100000x400,250x1000000,500000x400';
const WRITTEN_KEYS = 100;

const at = await makeTestStore();
const etcd = await EtcdCluster.start({
  version: String(numberOption('etcd', 3.5)) as EtcdVersion,
  flags: ['--quota-backend-bytes=8000000000', '--unsafe-no-fsync'],
});
try {
  const client = await etcd.createClient();
  await fillEtcdWithKubeObjects(client, { targetBytes: numberOption('megabytes', 400) * 1e6 });
  const connection = { endpoints: etcd.endpoints };
  const backUp = (cluster: string, fullEveryMs: number) =>
    backupCluster({ store: at.store, ring: at.owner, cluster, connection, fullEveryMs, warn: console.warn });
  const catchUp = async (revision: number): Promise<string> => {
    const stopping = new AbortController();
    let [storedRevision, outcome] = [0, 'caught up'];
    const following = followCluster({
      withStoredCluster: (work) => work(clusterByName(at.store, at.owner, 'followed')),
      connection,
      takeFullSnapshot: () => {
        outcome = 'took a snapshot';
        return backUp('followed', 0);
      },
      everyMs: 1000,
      signal: stopping.signal,
      onStored: (until) => (storedRevision = until.revision),
    });
    await Promise.race([following, pollUntil(() => storedRevision >= revision, { signal: stopping.signal })]);
    stopping.abort();
    await following;
    return outcome;
  };

  for (const load of (textOption('loads') ?? DEFAULT_LOADS).split(',')) {
    const [writes, bytes] = load.split('x').map(Number) as [number, number];
    await client.compact((await client.delete('/load/', '/load0')).revision, true);
    await client.put('/load/start', '');
    for (const cluster of ['hourly', 'followed', 'full']) await backUp(cluster, 0);
    const value = randomBytes(bytes);
    await forEachConcurrently(Array.from({ length: writes }).keys(), { atOnce: 100 }, async (index) => {
      await client.put(`/load/${index % WRITTEN_KEYS}`, value);
    });
    const revision = Number(await client.put('/load/end', ''));
    console.log(
      `\n## ${writes} writes of ${bytes} bytes, ${formatMegabytes((await client.status()).dbSizeInUse)}`,
    );
    const full = await measureEtcdBurden(etcd, () => backUp('full', 0).then(() => 'full snapshot'));
    console.log(`  ${formatBurden(full)}`);
    for (const work of [
      () =>
        backUp('hourly', 86_400_000).then(
          ({ basis }) => `${basis?.full === undefined ? 'full' : 'incremental'} backup`,
        ),
      () => catchUp(revision).then((outcome) => `the follower ${outcome}`),
    ]) {
      const burden = await measureEtcdBurden(etcd, work);
      console.log(`  ${formatBurden(burden)}`);
      printMeasurement('etcd’s CPU time / that for a full snapshot', burden.cpuMs / full.cpuMs, 1.5);
      printMeasurement(
        'etcd’s peak memory / that for a full snapshot',
        burden.peakBytes / full.peakBytes,
        1.5,
      );
      printMeasurement(
        'additional seconds of the longest write',
        (burden.longestWriteMs - full.longestWriteMs) / 1000,
        0.2,
      );
    }
  }
} finally {
  await etcd.stop();
  await at.remove();
}

function formatBurden({ result, cpuMs, peakBytes, longestWriteMs }: EtcdBurden<string>): string {
  return `${result}: CPU ${cpuMs} ms, memory ${formatMegabytes(peakBytes)}, longest write ${Math.round(longestWriteMs)} ms`;
}
