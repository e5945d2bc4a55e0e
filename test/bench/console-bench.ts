/**
 * Measures how quickly the console shows its first row with many clusters and snapshots:
 *
 *   npm run bench -- console [--clusters=300] [--snapshots=200000]
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  clusterByName,
  generateIdentity,
  newTimestampedId,
  encryptRecord,
  snapshotRecordName,
  writeIdentityFile,
} from '@etcd-kloset/kloset';
import { newStore, sampleSummary } from '@etcd-kloset/kloset/testing';
import { newApiKey } from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import { reserveFreePorts, requireChromium, requireRedis } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { openBrowser, signIn, openConsole } from '../console/support/browser.ts';
import { median } from './measured-run.ts';
import { numberOption, printMeasurement } from './report.ts';
import { secondsUntilShown } from './time-to-first-row.ts';

const CLUSTERS = numberOption('clusters', 300);
const SNAPSHOTS = numberOption('snapshots', 200_000);
const HOUR = 3_600_000;
const TIMES = 9;

const [chromium, redis] = await Promise.all([requireChromium(), requireRedis()]);
if (spawnSync(process.execPath, ['tools/build-services.ts', 'embedded'], { stdio: 'inherit' }).status !== 0)
  process.exit(1);
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
const names = Array.from({ length: CLUSTERS }, (_, at) => `cluster-${String(at).padStart(3, '0')}`);
try {
  await writeSyntheticSnapshots();
  await bench();
} finally {
  rmSync(folder, { recursive: true, force: true });
}

/**
 * Writes hourly snapshots of each cluster directly to disk, because the storage layer would fsync each file.
 */
async function writeSyntheticSnapshots(): Promise<void> {
  const place = path.join(folder, 'store');
  const identity = await generateIdentity('x25519');
  await writeIdentityFile(path.join(folder, 'identity'), identity);
  const storage = await openStorage(place, { create: true });
  const { store, ring } = await newStore(storage, { recipient: identity.recipient });
  const now = Date.now();
  for (const name of names) {
    const { id: cluster } = clusterByName(store, ring, name);
    mkdirSync(path.dirname(path.join(place, snapshotRecordName(cluster, 'x'))), { recursive: true });
    for (let hours = Math.floor(SNAPSHOTS / CLUSTERS); hours > 0; hours--) {
      const time = new Date(now - hours * HOUR);
      const id = newTimestampedId(time);
      const summary = sampleSummary({ id, cluster: name, time: time.toISOString(), proof: 'proven' });
      const map = { tables: [], rowChunks: [], bucketChunks: [] };
      writeFileSync(
        path.join(place, snapshotRecordName(cluster, id)),
        Buffer.concat(encryptRecord(ring, cluster, summary, map, [])),
      );
    }
  }
  await storage.close();
}

async function bench(): Promise<void> {
  const { token, hash } = newApiKey();
  const clusters = names.map((name, at) => [
    name,
    { store: 'main', endpoints: ['127.0.0.1:1'], rpo: '2h', labels: { team: `team-${at % 20}` } },
  ]);
  const config = path.join(folder, 'etcd-kloset.yaml');
  writeFileSync(
    config,
    JSON.stringify({
      stores: { main: { url: 'store', identityFile: 'identity', maintenance: { paused: true } } },
      clusters: Object.fromEntries(clusters) as object,
      api: { keys: [{ name: 'bench', role: 'viewer', hash }] },
    }),
  );
  const [port] = await reserveFreePorts(1);
  const address = `http://127.0.0.1:${port!}`;
  const child = spawn(
    process.execPath,
    [
      path.resolve('apps/embedded/dist/main.js'),
      ...['--config', config, '--state', path.join(folder, 'state'), '--listen', `127.0.0.1:${port!}`],
    ],
    {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { ...process.env, ETCD_KLOSET_REDIS_SERVER: redis, ETCD_KLOSET_OPS_PORT: '0' },
    },
  );
  const ended = once(child, 'exit');
  const browser = await openBrowser(chromium);
  try {
    await pollUntil(() => storeHas('scannedAt', address, token), { intervalMs: 500 });
    const visitor = await openConsole(browser, address);
    await signIn(visitor.page, token);
    const storageState = await visitor.page.context().storageState();
    await visitor.close();
    console.log(`${CLUSTERS} clusters with ${SNAPSHOTS} snapshots, in a new browser`);
    const measureViewSeconds = async (view: string): Promise<readonly [first: number, again: number]> => {
      const [first, again]: [number[], number[]] = [[], []];
      for (let time = 0; time < TIMES; time++) {
        const context = await browser.newContext({ storageState });
        for (const times of [first, again])
          times.push(await secondsUntilShown(context, `${address}/#/${view}`));
        await context.close();
      }
      return [median(first), median(again)];
    };
    // On first contact with a store, the API reads all records to compute sizes, which competes for the CPU.
    if (!(await storeHas('sizes', address, token)))
      printMeasurement(
        'first view while the API computes store sizes, in seconds',
        (await measureViewSeconds(''))[0],
      );
    await pollUntil(() => storeHas('sizes', address, token), { intervalMs: 500 });
    for (const [what, view, bar] of [
      ['first view', '', 1],
      ['cluster page', 'clusters/cluster-007', undefined],
      ['all snapshots', 'snapshots', undefined],
    ] as const) {
      const [first, again] = await measureViewSeconds(view);
      printMeasurement(`${what}, in seconds`, first, bar);
      printMeasurement(`${what}, repeat visit, in seconds`, again, bar);
    }
  } finally {
    await browser.close();
    child.kill('SIGTERM');
    await ended;
  }
}

async function storeHas(field: 'scannedAt' | 'sizes', address: string, token: string): Promise<boolean> {
  const answer = await fetch(`${address}/v1/stores/main`, {
    headers: { authorization: `Bearer ${token}` },
  }).catch(() => undefined);
  return answer?.ok === true && field in ((await answer.json()) as object);
}
