/**
 * Measures the time, memory and storage requests of inspecting a snapshot with `ls` and `get`:
 *
 *   npm run bench -- look [--keys=1000000] [--megabytes=400]
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  createDiskCache,
  decryptMasterKeysAsOwner,
  openStore,
  createOwnerRing,
  readOwnerSecrets,
} from '@etcd-kloset/kloset';
import { type KeyEntry, viewSnapshot } from '@etcd-kloset/inspect';
import { openSnapshot } from '@etcd-kloset/restore';
import { withRequestCounts, openStorage } from '@etcd-kloset/storage';
import { EtcdCluster, fillEtcdWithKubeObjects, requireEtcd } from '@etcd-kloset/testing';
import { writeLargeFile } from '../e2e/support/large-file.ts';
import { runAndMeasure } from './measured-run.ts';
import { formatMegabytes, numberOption, printMeasurement, formatSeconds } from './report.ts';

const KEYS = numberOption('keys', 1_000_000);
const MEGABYTES = numberOption('megabytes', 400);
const PROGRAM = path.resolve('apps/cli/dist/etcd-kloset.js');

if (spawnSync(process.execPath, ['apps/cli/build.ts'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
const [identity, store, file] = ['identity', 'store', 'some.db'].map((name) => path.join(folder, name)) as [
  string,
  string,
  string,
];
const owner = ['--store', store, '--key-file', identity];
const run = (...words: string[]) => runAndMeasure(process.execPath, [PROGRAM, ...words]);
try {
  await run('init', store, '--generate-identity', identity);
  await measureManyKeys();
  await measureRemoteRequests();
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function measureManyKeys(): Promise<void> {
  writeLargeFile(file, { rows: KEYS, valueBytes: 96, isScattered: true });
  await run('import', file, ...owner, '--cluster', 'many');
  console.log(`a snapshot of ${KEYS} keys, on this machine's disk`);
  const cluster = ['--cluster', 'many'];
  for (const [what, words, bar] of [
    ['ls --recursive', ['ls', 'latest', '--recursive'], 3],
    ['ls --recursive, again', ['ls', 'latest', '--recursive'], 1],
    ['ls --recursive --json', ['ls', 'latest', '--recursive', '--json'], undefined],
    ['get', ['get', 'latest', '/registry/pods/default/pod-000000077'], undefined],
  ] as const) {
    const { ms, peakRss } = await run(...words, ...owner, ...cluster);
    printMeasurement(
      `${what}, ${formatSeconds(ms)}, ${formatMegabytes(peakRss)} of memory; in seconds`,
      ms / 1000,
      bar,
    );
  }
}

/** Counts the requests for reading one key. A local store needs the same requests as a remote one. */
async function measureRemoteRequests(): Promise<void> {
  await requireEtcd('3.5', console.log);
  const etcd = await EtcdCluster.start();
  try {
    await fillEtcdWithKubeObjects(await etcd.createClient(), { targetBytes: MEGABYTES * 1e6 });
    await run('backup', ...owner, '--cluster', 'prod', '--endpoints', etcd.endpoints.join(','));
  } finally {
    await etcd.stop();
  }
  const storage = withRequestCounts(await openStorage(store));
  const opened = await openStore(storage);
  const cache = createDiskCache(opened.id, { folder: path.join(folder, 'cache'), warn: console.warn });
  const far = { ...opened, cache };
  const secrets = await readOwnerSecrets({ identityFiles: [identity], passphraseFiles: [] }, () => undefined);
  const ring = createOwnerRing(await decryptMasterKeysAsOwner(far, secrets));
  const { summary, snapshotMap, cluster } = await openSnapshot(far, ring, 'latest', 'prod');
  console.log(
    `a snapshot of ${formatMegabytes(summary.stream.bytes)} in ${snapshotMap.rowChunks.length} chunks, in a simulated remote store`,
  );
  for (const time of ['first', 'second']) {
    const before = { ...storage.counts };
    const view = await viewSnapshot({ summary, snapshotMap, cluster });
    const inKeys = { ...storage.counts };
    let some: KeyEntry | undefined;
    for await (const [first] of view.entries({ prefix: Buffer.from('/registry/deployments/') }))
      some ??= first;
    await view.readValues([some!], () => undefined);
    const { get, bytesGot } = storage.counts;
    console.log(
      `  one key, the ${time} time: ${inKeys.get - before.get} requests with ${formatMegabytes(inKeys.bytesGot - before.bytesGot)} for keys, ` +
        `${get - inKeys.get} with ${formatMegabytes(bytesGot - inKeys.bytesGot)} for its value`,
    );
  }
  await storage.close();
}
