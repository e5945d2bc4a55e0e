import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { itemsOf } from '@etcd-kloset/client';
import {
  type BackupResult,
  type CloudEvent,
  openQueue,
  readEvents,
  requestBackup,
  waitForBackup,
} from '@etcd-kloset/jobs/internal';
import {
  simulateHourOfKubeActivity,
  describeWith,
  EtcdClient,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  type KubeState,
  requireEtcd,
  requireRedis,
  RestoredEtcd,
  ROOT,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runJson } from '../support/command.ts';
import { backupThroughApi, callApi, clientOf, committed, getJson } from '../support/services/api-calls.ts';
import { triggerSchedules } from '../support/services/trigger-schedules.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { TraceReceiver } from '../support/services/trace-receiver.ts';
import { readRedisFiles } from '../support/services/read-redis-files.ts';

const folder = temporaryFolder();

const MIB = 1024 * 1024;
/**
 * Names for the same etcd. Each name is a separate cluster in the store and shares no data with the others.
 */
const FLEET = Array.from({ length: 10 }, (_, i) => `cluster-${String(i).padStart(2, '0')}`);
const GREEDY = FLEET[0]!;

interface Stored {
  readonly snapshot: string;
  readonly proof: string;
  readonly revision: number;
  readonly rows: { readonly total: number; readonly new: number };
  readonly bytes: { readonly added: number };
}

await describeWith(requireEtcd('3.5'), 'an API with two workers of each kind', (tools) => {
  let single: EtcdCluster;
  let three: EtcdCluster;
  let small: EtcdCluster;
  let clients: Record<'single' | 'three', EtcdClient>;
  let state: KubeState;
  let system: TestSystem;
  let traces: TraceReceiver;

  beforeAll(async () => {
    [single, small, three] = await Promise.all([
      EtcdCluster.start(),
      EtcdCluster.start(),
      EtcdCluster.start({ members: 3, tls: 'mutual', auth: true }),
    ]);
    clients = { single: await single.createClient(), three: await three.createClient() };
    state = await fillEtcdWithKubeObjects(clients.single, { targetBytes: 3 * MIB });
    const pods = Array.from({ length: 100 }, (_, i) => ({
      key: `/registry/pods/default/p-${i}`,
      value: Buffer.from(`pod ${i}`),
    }));
    for (const client of [clients.three, await small.createClient()]) await client.txn(pods);
    const passwordFile = path.join(folder, 'password');
    writeFileSync(passwordFile, ROOT.password, { mode: 0o600 });
    const ofSingle = { store: 'main', endpoints: [...single.endpoints] };
    const ofFleet = { store: 'fleet', endpoints: [...small.endpoints], schedule: { cron: '0 0 1 7 *' } };
    system = await TestSystem.start({
      redisServer: await requireRedis(),
      // Disable AOF rewrites, so that the test for secrets can search every command that Redis received.
      redisOptions: { args: ['--auto-aof-rewrite-percentage', '0'] },
      stores: ['main', 'fleet'],
      configuration: {
        api: { storeScan: '10s' },
        clusters: {
          single: ofSingle,
          'by-workers': ofSingle,
          upgraded: { store: 'main', endpoints: [...small.endpoints] },
          ...Object.fromEntries(FLEET.map((name) => [name, ofFleet])),
          scheduled: { ...ofSingle, schedule: { cron: '* * * * *' }, rpo: '5m' },
          three: {
            store: 'main',
            endpoints: [...three.endpoints],
            tls: {
              caFile: three.certificates!.ca,
              certFile: three.clientCertificate!.cert,
              keyFile: three.clientCertificate!.key,
            },
            auth: { user: ROOT.name, passwordFile },
          },
        },
      },
    });
    traces = await TraceReceiver.start();
    const workers = ['snapshot-worker', 'chunk-worker', 'storage-writer'] as const;
    await system.runAll(['api', ...workers.flatMap((kind) => [kind, kind])], traces.env);
  });
  afterAll(async () => {
    await system.stop();
    await traces.stop();
    await Promise.all([single.stop(), small.stop(), three.stop()]);
  });

  const throughQueue = async (cluster: string): Promise<BackupResult> => {
    const { request } = await requestBackup(system.redis, { cluster, requestedBy: 'another team' });
    return waitForBackup(system.redis, request);
  };
  const throughCommand = (cluster: string): Promise<Stored> =>
    runJson<Stored>([
      ...['backup', '--store', system.stores['main']!.folder],
      ...['--key-file', system.stores['main']!.writerKeyFile],
      ...['--cluster', cluster, '--endpoints', single.endpoints.join()],
    ]);
  const listed = async (cluster: string): Promise<string[]> => {
    const ids: string[] = [];
    const client = clientOf(system);
    const page = (cursor?: string) =>
      client.GET('/v1/snapshots', { params: { query: { cluster, cursor, limit: 2 } } });
    for await (const { id } of itemsOf(page)) ids.push(id);
    return ids;
  };
  const restoredHash = async (cluster: string, { snapshot, revision }: BackupResult): Promise<number> => {
    const file = path.join(folder, `${snapshot}.db`);
    await runJson(['restore', snapshot, ...storeArguments(system.stores['main']!), '--output', file]);
    const restored = await RestoredEtcd.fromFile(tools, file);
    // A restored cluster keeps its authentication settings.
    const client = new EtcdClient(restored.member.address, cluster === 'three' ? { user: ROOT } : {});
    try {
      return (await client.hashKV(BigInt(revision))).hash;
    } finally {
      client.close();
      await restored.stop();
    }
  };

  it('makes backups on an API request that the CLI restores with the same HashKV', async () => {
    for (const name of ['single', 'three'] as const) {
      const result = await backupThroughApi(system, name);
      expect(result).toMatchObject({ cluster: name, store: 'main', proof: 'proven' });
      const live = await clients[name].hashKV(BigInt(result.revision));
      expect(await restoredHash(name, result)).toBe(live.hash);
    }
  });

  it('makes backups for a client that has access only to the Redis queue', async () => {
    const results = await Promise.all([throughQueue('single'), throughQueue('three')]);
    expect(results.map(({ proof }) => proof)).toEqual(['proven', 'proven']);
    await expect(throughQueue('nobody')).rejects.toMatchObject({ code: 'cluster.unknown' });
  });

  it('records one trace from the request through every worker', async () => {
    const traceId = randomBytes(16).toString('hex');
    await clients.single.put('/registry/configmaps/default/traced', 'a new row');
    await backupThroughApi(system, 'single', { traceparent: `00-${traceId}-0123456789abcdef-01` });
    for (const span of [
      /^etcd-kloset-api: POST /,
      /^etcd-kloset-snapshot-worker: process backups\.main$/,
      /^etcd-kloset-snapshot-worker: read$/,
      /^etcd-kloset-chunk-worker: process chunks$/,
      /^etcd-kloset-storage-writer: process puts\.local\.main$/,
      /^etcd-kloset-snapshot-worker: commit$/,
    ]) {
      while (!traces.listSpans(traceId).some((each) => span.test(each))) await sleep(50);
    }
  });

  it('logs no OpenTelemetry error', () => {
    const problems = system.services.flatMap(({ log }) =>
      log.filter(({ msg }) => msg.startsWith('OpenTelemetry')),
    );
    expect(problems).toEqual([]);
  });

  it('stores the same rows and number of bytes as the CLI', async () => {
    const byWorkers = await backupThroughApi(system, 'by-workers');
    const byCommand = await throughCommand('by-command');
    expect(byWorkers.rows).toEqual(byCommand.rows);
    // Encryption produces different bytes each time, but the same length.
    expect(byWorkers.bytes.added / byCommand.bytes.added).toBeCloseTo(1, 2);
  });

  it('deduplicates against backups of the CLI, and vice versa', async () => {
    await simulateHourOfKubeActivity(clients.single, state);
    const command = await throughCommand('single');
    expect(command.rows.new).toBeGreaterThan(0);
    const afterCommand = await backupThroughApi(system, 'single');
    expect(afterCommand.rows.new).toBe(0);

    await simulateHourOfKubeActivity(clients.single, state);
    const worker = await backupThroughApi(system, 'single');
    expect(worker.rows.new).toBeGreaterThan(0);
    const afterWorker = await throughCommand('single');
    expect(afterWorker.rows.new).toBe(0);
    // Only a record and the small buckets are added.
    for (const { bytes } of [afterCommand, afterWorker]) expect(bytes.added).toBeLessThan(8192);

    // The API finds the CLI's snapshots in its next periodic scan of the store.
    const stored = [command, afterCommand, worker, afterWorker].map(({ snapshot }) => snapshot);
    for (let known: string[] = []; !stored.every((id) => known.includes(id)); known = await listed('single'))
      await sleep(250);
  });

  it('makes scheduled backups', async () => {
    const stop = new AbortController();
    const triggers: string[] = [];
    for await (const { event } of readEvents(system.redis, { from: '0', signal: stop.signal })) {
      if (event.subject !== 'scheduled') continue;
      if ('joined' in event.data) triggers.push(event.data.trigger);
      if (event.type === 'backup.committed') stop.abort();
    }
    expect(triggers).toContain('schedule');
  });

  it('gives a request a snapshot with its labels and all earlier writes, while another backup waits for the store', async () => {
    const ask = async (body?: object): Promise<string> => {
      const answer = await callApi(system, 'POST', '/v1/clusters/upgraded/backups', { body });
      return ((await answer.json()) as { job: { id: string } }).job.id;
    };
    const puts = openQueue(system.redis, 'puts.local.main');
    await puts.pause();
    const earlier = await ask();
    while ((await getJson<{ step: string }>(system, `/v1/jobs/${earlier}`)).step !== 'commit')
      await sleep(50);
    await (await small.createClient()).put('/before-the-upgrade', 'yes');
    const later = await ask();
    expect(await ask({ labels: { why: 'upgrade' } })).toBe(later);
    await puts.resume();
    await puts.close();

    const { revision, snapshot } = await committed(system, later);
    expect(revision).toBe((await committed(system, earlier)).revision + 1);
    expect(await getJson(system, '/v1/snapshots?cluster=upgraded&label=why=upgrade')).toMatchObject({
      items: [{ id: snapshot }],
    });
  });

  it('backs up ten clusters that are due together once each, and once more for a request that comes too late to join', async () => {
    const backups = openQueue(system.redis, 'backups.fleet');
    await backups.pause();
    await triggerSchedules(system.redis, FLEET);
    while ((await backups.getPrioritizedCount()) < FLEET.length) await sleep(50);
    await backups.resume();

    const stop = new AbortController();
    const reported: CloudEvent[] = [];
    let more: Promise<unknown> | undefined;
    for await (const { event } of readEvents(system.redis, { from: '0', signal: stop.signal })) {
      if (!FLEET.includes(event.subject)) continue;
      reported.push(event);
      if (event.type !== 'backup.committed') continue;
      // Request immediately. The committed job may still be active, and the request must not join it.
      if (event.subject === GREEDY) more ??= backupThroughApi(system, GREEDY);
      if (reported.filter(({ type }) => type === 'backup.committed').length === FLEET.length + 1)
        stop.abort();
    }
    await more;

    const ofType = (type: CloudEvent['type']): string[] =>
      reported.filter((event) => event.type === type).map(({ subject }) => subject);
    expect(ofType('backup.committed').sort()).toEqual([GREEDY, ...FLEET].sort());
    expect(ofType('backup.failed')).toEqual([]);
    await backups.close();

    const fleet = storeArguments(system.stores['fleet']!);
    const snapshots = await runJson<{ cluster: string; proof: string }[]>(['snapshots', ...fleet]);
    expect(snapshots.map(({ cluster }) => cluster).sort()).toEqual([GREEDY, ...FLEET].sort());
    expect(new Set(snapshots.map(({ proof }) => proof))).toEqual(new Set(['proven']));
  });

  it('leaks no secret to Redis, logs, traces or API responses', async () => {
    const key = '/registry/secrets/default/a-key-of-etcd';
    for (const client of Object.values(clients)) await client.put(key, 'the-value-of-a-secret');
    for (const name of ['single', 'three']) await backupThroughApi(system, name);
    const { writerKeyFile, identityFile } = system.stores['main']!;
    // The key is the longest line of its file. The other lines may be comments or headings.
    const readSecret = (file: string): string =>
      readFileSync(file, 'utf8')
        .split('\n')
        .reduce((longest, line) => (line.length > longest.length ? line : longest));
    const secrets = {
      'writer key': readSecret(writerKeyFile),
      'owner key': readSecret(identityFile),
      'TLS key': readSecret(three.clientCertificate!.key),
      'etcd password': ROOT.password,
      'API key': system.apiKey,
      'etcd key': key,
      'etcd value': 'the-value-of-a-secret',
    };
    const answers = await Promise.all(
      ['clusters', 'jobs', 'snapshots', 'stores', 'schedules']
        .map((list) => `/v1/${list}`)
        .concat('/v1/clusters/three', '/metrics', '/queues/api/queues?jobsPerPage=100')
        .map(async (address) => (await callApi(system, 'GET', address)).text()),
    );
    const places = {
      Redis: readRedisFiles(system.redisServer),
      logs: Buffer.from(system.services.map(({ text }) => text).join('\n')),
      traces: Buffer.from(traces.text),
      answers: Buffer.from(answers.join('\n')),
    };
    for (const [place, bytes] of Object.entries(places)) {
      // Make sure that the searched data is real: it must contain a known cluster name.
      expect(bytes.includes('by-workers')).toBe(true);
      const found = Object.entries(secrets).filter(([, secret]) => bytes.includes(secret));
      expect({ place, found: found.map(([name]) => name) }).toEqual({ place, found: [] });
    }
  });

  it('leaves an intact store and exports metrics about its work', async () => {
    expect(await runJson(['check', '--read-data', ...storeArguments(system.stores['main']!)])).toMatchObject({
      sound: true,
    });
    const ports = system.services.map(
      ({ log }) => log.find(({ msg }) => msg === 'Health and metrics are served.')!['port'],
    );
    const idle = 'kloset_queue_jobs{queue="chunks",state="waiting"} 0';
    let metrics = '';
    // Scheduled backups keep running, so wait for a time between two of them when no chunk is queued.
    while (!metrics.includes(idle)) {
      await sleep(50);
      const answers = ports.map((port) => fetch(`http://127.0.0.1:${String(port)}/metrics`));
      metrics = (await Promise.all(answers.map(async (answer) => (await answer).text()))).join('\n');
    }
    for (const metric of [
      'kloset_backups_total{store="main",outcome="committed",proof="proven"}',
      'kloset_stage_duration_seconds_count{stage="read"}',
      'kloset_stage_duration_seconds_count{stage="seal"}',
      'kloset_stage_duration_seconds_count{stage="put"}',
      'kloset_stage_duration_seconds_count{stage="commit"}',
      'kloset_rows_total{kind="new"}',
      'kloset_stored_bytes_total',
      'kloset_stream_bytes_total',
      'kloset_backup_age_seconds{cluster="single",store="main"}',
      'kloset_backup_objective_seconds{cluster="scheduled",store="main"}',
      'kloset_snapshot_mismatch{cluster="three"} 0',
      'kloset_queue_oldest_wait_seconds{queue="backups.main"}',
      'kloset_job_wait_seconds_count{queue="requests"}',
      'kloset_job_wait_seconds_count{queue="puts.local.main"}',
      'kloset_staging_limit_bytes',
      'kloset_store_request_seconds_count{store="main",operation="put"}',
      'kloset_api_request_seconds_count{method="POST",route="/v1/clusters/{cluster}/backups",status="202"}',
    ]) {
      expect(metrics).toContain(metric);
    }
    // Staging must become empty.
    const staged = `${system.redis.prefix}:staging:data:*`;
    while ((await system.redis.client.keys(staged)).length > 0) await sleep(50);
  });
});
