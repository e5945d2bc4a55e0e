/* Runs the real commands on a locked bucket and an unlocked replica in memory, with a movable clock. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { mock } from 'node:test';
import {
  type Cluster,
  clusterByName,
  createCredentialRing,
  DEFAULT_POLICY,
  encodeCredential,
  issueMaintenanceCredential,
  listClusterObjects,
  listSegments,
  newTimestampedId,
  type ProtectionPolicy,
  putSegment,
  recordPolicy,
  snapshotRecordName,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, type MemoryStorage, newStore, putRecord } from '@etcd-kloset/kloset/testing';
import { createStoreWithCopiedKeys } from '@etcd-kloset/replication';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { temporaryFolder } from '@etcd-kloset/testing';
import { applyForgetPlan, planForget, prune } from '@etcd-kloset/retention';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { runCommandLine } from './run.ts';

const START_MS = Math.ceil(Date.now() / DAY_MS) * DAY_MS;
const LOCK_DAYS = 10;
const SOURCE = `s3://source?region=us-east-1&endpoint=http://127.0.0.1:1&lock=compliance:${LOCK_DAYS}d`;
const REPLICA = 's3://replica?region=us-east-1&endpoint=http://127.0.0.1:1';
const folder = temporaryFolder();

let buckets: Record<'source' | 'replica', MemoryStorage>;
let owner: Cluster;
let source: Cluster;
let replica: Cluster;
let environment: Record<string, string>;
let ids: string[];

beforeEach(async () => {
  mock.timers.enable({ apis: ['Date'], now: START_MS });
  buckets = {
    source: createMemoryStorage({ lockDays: LOCK_DAYS }),
    replica: createMemoryStorage({ isVersioned: false }),
  };
  jest
    .spyOn(STORAGE_BACKENDS.s3, 'open')
    .mockImplementation((url) => Promise.resolve(buckets[url.includes('//replica') ? 'replica' : 'source']));
  const { store, ring, bundle } = await newStore(buckets.source);
  const credential = issueMaintenanceCredential(bundle);
  owner = clusterByName(store, ring, 'prod');
  source = clusterByName(store, createCredentialRing(credential), 'prod');
  replica = {
    ...source,
    store: (await createStoreWithCopiedKeys(buckets.replica, store, () => undefined)).store,
  };
  const home = mkdtempSync(path.join(folder, 'home-'));
  writeFileSync(path.join(home, 'key'), encodeCredential(credential), { mode: 0o600 });
  environment = {
    HOME: home,
    ETCD_KLOSET_STORE: SOURCE,
    ETCD_KLOSET_KEY_FILE: path.join(home, 'key'),
    ETCD_KLOSET_CACHE: 'false',
  };
  ids = [];
});
afterEach(() => {
  mock.timers.reset();
  jest.restoreAllMocks();
});

async function run(words: readonly string[], variables = {}): Promise<string> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough({ highWaterMark: 1 << 20 })];
  let output = '';
  stdout.on('data', (text) => (output += String(text)));
  const { signal } = new AbortController();
  const code = await runCommandLine(words, {
    stdout,
    stderr,
    environment: { ...environment, ...variables },
    signal,
  });
  expect(code === 0 ? code : `${output}${await readText(stderr.end())}`).toBe(0);
  return output;
}

async function copy(variables = {}, ...words: string[]): Promise<{ copiedIds: string[]; segments: number }> {
  const { snapshots, followed } = JSON.parse(
    await run(['copy', '--to', REPLICA, '--json', ...words], variables),
  ) as {
    snapshots: { snapshot: string; state: string }[];
    followed: number;
  };
  return {
    copiedIds: snapshots.flatMap(({ snapshot, state }) => (state === 'copied' ? snapshot : [])),
    segments: followed,
  };
}

const setPolicy = (values: Partial<ProtectionPolicy>) =>
  recordPolicy(source, { ...DEFAULT_POLICY, lock: { mode: 'compliance', days: LOCK_DAYS }, ...values });

/** Takes the snapshot of the next day. */
async function backUp(changes: Partial<SnapshotSummary> = {}): Promise<string> {
  mock.timers.tick(DAY_MS);
  const id = newTimestampedId(new Date());
  await putRecord(source, {
    id,
    cluster: 'prod',
    time: new Date().toISOString(),
    parent: ids.at(-1),
    rows: { total: 0, new: 0 },
    buckets: [],
    chunks: { new: 0, total: 0 },
    ...changes,
  });
  ids.push(id);
  return id;
}

describe('an override of the policy', () => {
  const withKeysInCi = (count: number): Partial<SnapshotSummary> => ({
    keys: {
      live: 10 + count,
      durable: 10 + count,
      namespaces: [
        ['ci-1', count],
        ['default', 10],
      ],
      folders: [],
      oldest: [],
      uids: [],
      hashKey: 'key',
    },
  });

  // The stored policy calls the loss routine. The variable replaces that list, so the loss holds the first snapshot.
  it.each([
    [{}, false],
    [{ ETCD_KLOSET_IGNORE_NAMESPACE: 'pr-*' }, true],
  ])('%j reaches prune, locks, replication and health alike', async (variables, isHeld) => {
    await setPolicy({
      retention: { last: 3 },
      massDeletion: { ...DEFAULT_POLICY.massDeletion, ignoreNamespaces: ['ci-*'] },
    });
    for (const count of [1000, 1000, 0, 0]) await backUp(withKeysInCi(count));
    await run(['forget']);
    const record = snapshotRecordName(source.id, ids[0]!);

    const status = await run(['status', '--json'], variables);
    const { copiedIds } = await copy(variables);
    mock.timers.tick(5 * DAY_MS);
    await run(['locks', 'extend'], variables);
    const lockedUntilMs = +buckets.source.objects.get(record)!.lockedUntil!;
    mock.timers.tick(3 * LOCK_DAYS * DAY_MS);
    await run(['prune'], variables);

    expect({
      health: status.includes('retention.stopped'),
      replication: copiedIds.includes(ids[0]!),
      locks: lockedUntilMs > START_MS + (9 + LOCK_DAYS) * DAY_MS - HOUR_MS,
      prune: buckets.source.objects.has(record),
    }).toEqual({ health: isHeld, replication: isHeld, locks: isHeld, prune: isHeld });
  });

  it('reaches the preview of a confirmation', async () => {
    for (const count of [1000, 1000, 0]) await backUp(withKeysInCi(count));
    const variables = { ETCD_KLOSET_KEEP_LAST: '1' };
    expect(JSON.parse(await run(['confirm', '--dry-run', '--json'], variables))).toMatchObject({
      preview: { removedIds: ids.slice(0, 2) },
    });
  });

  it('is shown with its source', async () => {
    await backUp();
    await setPolicy({ retention: { last: 3 }, lock: undefined });
    const shown = await run(['policy', 'show'], { ETCD_KLOSET_KEEP_CHANGE_LOG: '30d' });
    expect(shown).toMatch(/retention +--keep-last 3 +\[maintenance key\]/);
    expect(shown).toMatch(/recovery window +30 days +\[variable\]/);
    expect(shown).toMatch(/lock period +10 days \(compliance\) +\[store address\]/);
  });
});

describe('a copy from a locked store', () => {
  const NO_KEY = { ETCD_KLOSET_KEY_FILE: '' };
  const listReplica = async (): Promise<readonly string[]> => (await listClusterObjects(replica)).snapshots;

  /** @returns all snapshots that the copies have transferred */
  async function runDaily(
    days: number,
    variablesOfCopy = {},
    rules: readonly string[] = [],
  ): Promise<string[]> {
    const copiedIds: string[] = [];
    for (let day = 0; day < days; day++) {
      await backUp();
      copiedIds.push(...(await copy(variablesOfCopy)).copiedIds);
      await run(['forget', '--prune', ...rules]);
      await run(['forget', '--prune', '--store', REPLICA, ...rules]);
    }
    return copiedIds;
  }

  it.each([
    ['a stored policy', {}, []],
    ['a stored policy and no key', NO_KEY, []],
    ['rules in options', {}, ['--keep-last', '2']],
  ])('transfers each snapshot once, with %s', async (_, variables, rules) => {
    if (rules.length === 0) await setPolicy({ retention: { last: 2 } });
    expect(await runDaily(7, variables, rules)).toEqual(ids);
    expect((await listClusterObjects(source)).snapshots).toEqual(ids);
    expect(await listReplica()).toEqual(ids.slice(-2));
  });

  it('transfers each snapshot once to a replica that keeps less', async () => {
    await setPolicy({ retention: { last: 30 } });
    await recordPolicy(replica, { ...DEFAULT_POLICY, retention: { last: 2 } }, { isReplica: true });
    expect(await runDaily(7)).toEqual(ids);
    expect(await listReplica()).toEqual(ids.slice(-2));
  });

  it('gives a lagging replica the forgotten snapshots that its own policy keeps, and any that the user names', async () => {
    await setPolicy({ retention: { last: 1 } });
    await recordPolicy(replica, { ...DEFAULT_POLICY, retention: { last: 4 } }, { isReplica: true });
    for (let day = 0; day < 6; day++) await backUp();
    await run(['forget']);
    expect((await copy()).copiedIds).toEqual(ids.slice(-4));
    expect((await copy({}, ids[0]!)).copiedIds).toEqual([ids[0]]);
  });

  it('transfers every new snapshot that the source lists, because the replica may keep more than its policy says', async () => {
    await setPolicy({ retention: { last: 1 } });
    await runDaily(1);
    for (let day = 0; day < 4; day++) await backUp();
    expect((await copy()).copiedIds).toEqual(ids.slice(1));
  });

  it('does not repeat the change log that the replica has pruned under a short recovery window', async () => {
    await setPolicy({ retention: { last: 30 }, recoveryWindowMs: DAY_MS });
    const noRows = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
    const counts: number[] = [];
    for (let day = 0; day < 8; day++) {
      await backUp();
      await putSegment(
        owner,
        { etcdCluster: 'cdf818194e3a8c32', after: 1, to: 1, times: [] },
        noRows,
        new Date(),
      );
      counts.push((await copy()).segments);
      await run(['forget', '--prune', '--store', REPLICA]);
    }
    expect(counts).toEqual(Array.from(counts, () => 1));
  });

  it('does not repeat the change log that the replica has pruned after a hold', async () => {
    await setPolicy({ retention: { last: 1 }, recoveryWindowMs: DAY_MS });
    const noRows = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
    const counts: number[] = [];
    for (let day = 0; day < 10; day++) {
      await backUp({ rows: { total: day < 2 ? 1000 : 3, new: 0 } });
      const description = { etcdCluster: 'cdf818194e3a8c32', after: 1, to: 1, times: [] };
      await putSegment(owner, description, noRows, new Date());
      counts.push((await copy()).segments);
      await applyForgetPlan(await planForget(replica));
      await prune(replica.store, replica.ring);
    }
    expect((await listSegments(replica)).length).toBeLessThan(8);
    expect(counts).toEqual(Array.from(counts, () => 1));
  });
});
