import { randomBytes } from 'node:crypto';
import { access, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { importFile } from '@etcd-kloset/backup';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  listChunksNeededByRecord,
  openSnapshot,
  planThaw,
  requestThawForPlan,
  type AskedThaw,
} from '@etcd-kloset/restore';
import {
  chunkName,
  listClusterObjects,
  decryptMasterKeysAsOwner,
  openStore,
  createOwnerRing,
  parseObjectName,
  readOwnerSecrets,
  readRecordWithoutDecrypting,
  type KeyRing,
  type Store,
} from '@etcd-kloset/kloset';
import { openStorage, type ObjectInfo, type Storage } from '@etcd-kloset/storage';
import { describeWith, MotoServer, requireMoto, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand, runJson, type CommandResult } from '../support/command.ts';
import { writeEtcdFile, type EtcdWrite } from '../support/etcd-file.ts';
import { expectTranscript } from '../support/transcript.ts';

const folder = temporaryFolder();

interface ThawAnswer {
  readonly snapshot: string;
  readonly thaw: {
    readonly ready: boolean;
    readonly hot: { readonly objects: number; readonly bytes: number };
    readonly frozen: { readonly objects: number; readonly bytes: number };
    readonly thawing: { readonly objects: number; readonly bytes: number };
    readonly thawed: { readonly objects: number; readonly bytes: number; readonly until: string | null };
    readonly tiers: readonly {
      readonly tier: string;
      readonly possible: boolean;
      readonly requests: number;
      readonly bytes: number;
      readonly usualMs: { readonly least: number; readonly most: number } | null;
      readonly cost: { readonly total: number; readonly requests: number } | null;
    }[];
    readonly asked: AskedThaw | null;
    readonly next: string | null;
  };
}

const HOUR = 3_600_000;
const FROZEN = 4;

await describeWith(requireMoto(), 'a store with chunks in cold storage', (program) => {
  let moto: MotoServer;
  let storage: Storage;
  let store: Store;
  let owner: KeyRing;
  let classes: string[];
  let newest: string;
  const file = (name: string): string => path.join(folder, name);
  const environment = (): NodeJS.ProcessEnv => ({
    ...moto.credentials,
    AWS_REGION: 'us-east-1',
    ETCD_KLOSET_KEY_FILE: file('identity'),
  });
  const url = (chunkClass?: string): string =>
    moto.url('cold', 'etcd') + (chunkClass === undefined ? '' : `&chunk-class=${chunkClass}`);
  const run = (...args: string[]): Promise<CommandResult> => runCommand(args, environment());
  const json = <T>(...args: string[]): Promise<T> => runJson<T>(args, environment());
  const restore = (...args: string[]): Promise<CommandResult> =>
    run('restore', 'latest', '--store', url(), '--output', file('restored.db'), ...args);
  /** Runs a restore that must stop because chunks are frozen, and returns its JSON output. */
  const frozen = async (...args: string[]): Promise<ThawAnswer> => {
    const { code, stdout, stderr } = await restore('--json', ...args);
    expect({ code, stderr }).toMatchObject({ code: FROZEN });
    return JSON.parse(stdout) as ThawAnswer;
  };
  const newestSnapshot = (): Promise<OpenedSnapshot> => openSnapshot(store, owner, 'latest', 'prod');
  const before = { ...process.env };

  /** The rows are incompressible, and each import adds one chunk of them. */
  const writes: EtcdWrite[] = [];
  const importMore = async (count: number, chunkClass?: string): Promise<string> => {
    for (let i = 0; i < count; i++) {
      const revision = (writes.at(-1)?.revision ?? 1) + 1;
      writes.push({ revision, key: `/registry/pods/p${revision}`, value: randomBytes(2000) });
    }
    return importAll(chunkClass);
  };
  /** Imports all rows from a file, and stores new chunks in the given storage class. */
  const importAll = async (chunkClass?: string): Promise<string> => {
    await writeEtcdFile(file('etcd.db'), writes);
    const into = await openStorage(url(chunkClass));
    try {
      const { id } = await importFile({
        store: await openStore(into),
        ring: owner,
        cluster: 'prod',
        file: file('etcd.db'),
      });
      return id;
    } finally {
      await into.close();
    }
  };
  const listed = async (): Promise<ObjectInfo[]> => {
    const objects: ObjectInfo[] = [];
    for await (const info of storage.list('')) objects.push(info);
    return objects;
  };

  beforeAll(async () => {
    moto = await MotoServer.start(program);
    Object.assign(process.env, moto.credentials);
    await moto.makeBucket('cold');
    const { code, stderr } = await run('init', url(), '--generate-identity', file('identity'));
    expect({ code, stderr }).toMatchObject({ code: 0 });
    storage = await openStorage(url());
    store = await openStore(storage);
    const files = { identityFiles: [file('identity')], passphraseFiles: [] };
    owner = createOwnerRing(
      await decryptMasterKeysAsOwner(store, await readOwnerSecrets(files, () => undefined)),
    );
    classes = ['STANDARD_IA', 'GLACIER', 'GLACIER', 'DEEP_ARCHIVE'];
    // Each import deduplicates against the earlier chunks, even those that are frozen.
    await importMore(40);
    for (const each of classes) newest = await importMore(40, each);
  });
  afterAll(async () => {
    await storage.close();
    await moto.stop();
    for (const name of Object.keys(moto.credentials)) {
      if (before[name] === undefined) Reflect.deleteProperty(process.env, name);
    }
  });

  it('keeps all objects except chunks in the default storage class', async () => {
    const objects = await listed();
    const cold = objects.filter(({ storageClass }) => storageClass !== undefined);
    expect(new Set(cold.map(({ storageClass }) => storageClass))).toEqual(new Set(classes));
    expect(cold.every(({ name }) => parseObjectName(name).kind === 'chunk')).toBe(true);
    const kinds = new Set(
      objects.filter((each) => !cold.includes(each)).map(({ name }) => parseObjectName(name).kind),
    );
    expect([...kinds].sort()).toEqual([
      'chunk',
      'config',
      'doomed',
      'key',
      'roots',
      'snapshot',
      'store',
      'table',
    ]);
  });

  it('supports snapshots, show, stats and status without reading a chunk', async () => {
    expect(await json<unknown[]>('snapshots', '--store', url())).toHaveLength(5);
    const shown = await run('show', 'latest', '--store', url());
    expect(shown.stdout).toMatch(/rows +200, 40 of them new/);
    expect(shown.stdout).toContain('because the snapshot is in cold storage');
    await json('snapshots', '--sizes', '--store', url());
    const { stdout, stderr } = await run('status', '--store', url());
    expect(stdout + stderr).not.toContain('cold');
    expect(stdout).toContain('(import)');
  });

  it('makes the inspection commands print a retrieval plan instead of data', async () => {
    const key = '/registry/pods/p2';
    for (const words of [
      ['ls', 'latest'],
      ['get', 'latest', key],
      ['get', 'latest', 'widget/one', '--namespace', 'shop'],
      ['find', 'latest', 'p2'],
      ['export', 'latest', key, '--output', file('exported')],
      ['diff', 'latest@100', 'latest'],
      ['log', key],
    ]) {
      const { code, stdout, stderr } = await run(...words, '--store', url(), '--json');
      expect({ words, code, stderr }).toMatchObject({ words, code: FROZEN });
      const { thaw: plan } = JSON.parse(stdout) as ThawAnswer;
      expect([plan.ready, plan.frozen.objects > 0, plan.next]).toEqual([
        false,
        true,
        expect.stringContaining(`etcd-kloset ${words[0]}`),
      ]);
    }
  });

  it('prints a valid next command, even for a key that looks like an option', async () => {
    const { code, stdout } = await run('get', 'latest', '--store', url(), '--json', '--', '-dash');
    expect(code).toBe(4);
    expect((JSON.parse(stdout) as ThawAnswer).thaw.next).toMatch(/ --thaw standard -- -dash$/);
  });

  it('prints the resolved restore point instead of the typed one', async () => {
    const { id, revision } = (await newestSnapshot()).summary;
    const typed = ['--store', url(), '--thaw-plan', '--output', 'a.db'];
    const readNext = async (...point: string[]): Promise<string | null> =>
      (await json<ThawAnswer>('restore', ...point, ...typed)).thaw.next;
    expect(await readNext('--time', 'now')).toMatch(
      new RegExp(`restore ${id} --store (?!.*--time).* --output /`),
    );
    expect(await readNext('--revision', String(revision - 1))).toContain(`${id} --revision ${revision - 1} `);
  });

  it('makes a restore print a retrieval plan, without retrieving or writing anything', async () => {
    const { code, stdout } = await restore();
    expect(code).toBe(FROZEN);
    expect(stdout).toContain('in GLACIER');
    expectTranscript('docs/stores/cold.md', 'plan', stdout);
    expect(stdout).toContain('not for DEEP_ARCHIVE');
    expect(stdout).toMatch(/standard +\d+ +[\d.]+ kB +in 3 to 12 hours/);
    // There is no built-in price list for this S3 server.
    expect(stdout).toContain('No prices are known for this storage');
    expect(stdout).toContain('No retrieval was requested. Continue with:');
    const { id } = (await newestSnapshot()).summary;
    // The command must name the snapshot id, because `latest` may change before the retrieval completes.
    expect(stdout).toMatch(new RegExp(`etcd-kloset restore ${id} .*--thaw standard$`, 'm'));
    await expect(access(file('restored.db'))).rejects.toThrow();
    expect((await json<ThawAnswer>('restore', 'latest', '--store', url(), '--thaw-plan')).thaw.next).toMatch(
      /^(?!.*--thaw-plan).* --output snapshot\.db --thaw standard$/,
    );
  });

  it('plans a retrieval with correct totals and costs for chunks in every state', async () => {
    const { cluster, snapshotMap } = await newestSnapshot();
    const { cold } = storage;
    const byClass = Map.groupBy(
      (await listed()).filter(({ name }) => parseObjectName(name).kind === 'chunk'),
      ({ storageClass = 'STANDARD' }) => storageClass,
    );
    const needed = listChunksNeededByRecord(await readRecordWithoutDecrypting(cluster, newest));
    expect([...needed.keys()].sort()).toEqual(
      [...snapshotMap.rowChunks, ...snapshotMap.bucketChunks].map(({ digest }) => digest).sort(),
    );
    const isNeeded = ({ name }: ObjectInfo): boolean => needed.has(parseObjectName(name).id);
    const glacier = byClass.get('GLACIER')!.filter(isNeeded);
    const deep = byClass.get('DEEP_ARCHIVE')!.filter(isNeeded);
    expect(glacier.length).toBeGreaterThanOrEqual(2);
    const [thawed, ...rest] = glacier as [ObjectInfo, ...ObjectInfo[]];
    const [thawing, ...stillFrozen] = rest as [ObjectInfo, ...ObjectInfo[]];
    // This retrieval completes immediately.
    await cold!.thaw(thawed.name, { tier: 'standard', days: 3 });
    expect(await cold!.getRetrievalState(thawed.name)).toMatchObject({ state: 'thawed' });
    // This retrieval stays in progress until the test lets it complete.
    await moto.setPollsUntilThawed(1);
    await cold!.thaw(thawing.name, { tier: 'standard', days: 3 });
    while ((await cold!.getRetrievalState(thawing.name))?.state !== 'thawing');
    await moto.setPollsUntilThawed(1_000_000);

    const sum = (objects: readonly ObjectInfo[]) => ({
      objects: objects.length,
      bytes: objects.reduce((bytes, { size }) => bytes + size, 0),
    });
    const left = [...stillFrozen, ...deep];
    const prices = file('prices.json');
    await writeFile(
      prices,
      JSON.stringify({
        currency: 'EUR',
        source: 'our contract',
        asOf: '2026-11',
        copyGbMonth: 0,
        thaw: {
          GLACIER: { standard: { per1000Requests: 1000, perGb: 0 } },
          DEEP_ARCHIVE: { standard: { per1000Requests: 2000, perGb: 2 ** 30 } },
        },
      }),
    );
    const { thaw: plan } = await frozen('--thaw-prices', prices);
    const hot = [...byClass].flatMap(([name, objects]) =>
      ['STANDARD', 'STANDARD_IA'].includes(name) ? objects.filter(isNeeded) : [],
    );
    expect(plan).toMatchObject({
      ready: false,
      hot: sum(hot),
      thawed: sum([thawed]),
      thawing: sum([thawing]),
      frozen: sum(left),
      asked: null,
    });
    expect(Date.parse(plan.thawed.until!)).toBeGreaterThan(Date.now() + 2 * 24 * HOUR);
    expect(plan.tiers.map(({ tier, possible }) => [tier, possible])).toEqual([
      ['expedited', false],
      ['standard', true],
      ['bulk', true],
    ]);
    const standard = plan.tiers[1]!;
    expect(standard).toMatchObject({ requests: left.length, bytes: sum(left).bytes });
    expect(standard.cost!.requests).toBeCloseTo(stillFrozen.length + 2 * deep.length);
    expect(standard.cost!.total).toBeCloseTo(stillFrozen.length + 2 * deep.length + sum(deep).bytes);
    expect(standard.usualMs!.most).toBe(12 * HOUR);
  });

  it('rejects a retrieval tier that a storage class does not support', async () => {
    const { code, stderr } = await restore('--thaw', 'expedited');
    expect(code).toBe(1);
    expect(stderr).toContain('DEEP_ARCHIVE cannot be thawed with expedited');
  });

  it('requests no retrieval if the output file already exists', async () => {
    await writeFile(file('taken.db'), '');
    const { code, stderr } = await run(
      ...['restore', 'latest', '--store', url(), '--output', file('taken.db'), '--thaw', 'bulk'],
    );
    expect({ code, stderr }).toMatchObject({ code: 1 });
    expect(stderr).toContain('already exists');
    expect((await planThaw((await newestSnapshot()).cluster, 'all')).frozen.objects).toBeGreaterThan(0);
  });

  it('requests all retrievals at once, reports their progress, and then restores the data', async () => {
    const { frozen: left } = (await frozen()).thaw;
    // Make moto report the retrievals as in progress at first, and as complete on later polls.
    await moto.setPollsUntilThawed(1);
    const asked = await frozen('--thaw', 'standard', '--thaw-days', '2');
    expect(asked.thaw.asked).toEqual({ asked: left.objects, underWay: 0, readable: 0 });
    expect(asked.thaw.frozen.objects).toBe(0);
    expect(asked.thaw.thawing.objects).toBeGreaterThanOrEqual(left.objects);
    expect(asked.thaw.next).toContain('--thaw standard --thaw-days 2');
    const { code, stdout, stderr } = await restore('--thaw', 'standard', '--thaw-wait', '--json');
    expect({ code, stderr }).toMatchObject({ code: 0 });
    const { statusHash } = JSON.parse(stdout) as { statusHash: number };
    expect(statusHash).toBe((await newestSnapshot()).summary.statusHash);
    const restored = await readFile(file('restored.db'));
    expect(writes.every(({ value }) => restored.includes(Buffer.from(value!)))).toBe(true);
  });

  it('skips frozen chunks in a check, unless --thaw is given', async () => {
    newest = await importMore(40, 'GLACIER');
    const { cluster } = await newestSnapshot();
    const plan = await planThaw(cluster, 'all');
    expect(plan.frozen.objects).toBeGreaterThan(0);
    const part = await json<{
      sound: boolean;
      frozen: { objects: number; bytes: number; snapshots: number };
    }>('check', '--store', url(), '--read-data');
    const isFrozen = new Set(
      plan.cold.flatMap(({ name, state }) => (state === 'frozen' ? [parseObjectName(name).id] : [])),
    );
    let touched = 0;
    for (const id of (await listClusterObjects(cluster)).snapshots) {
      const needed = listChunksNeededByRecord(await readRecordWithoutDecrypting(cluster, id));
      if ([...needed.keys()].some((digest) => isFrozen.has(digest))) touched++;
    }
    expect(part).toMatchObject({ sound: true, problems: [], frozen: { ...plan.frozen, snapshots: touched } });
    expect((await run('check', '--store', url())).stdout).toContain('intact, as far as it was read');
    expect((await planThaw(cluster, 'all')).frozen).toEqual(plan.frozen);
    const whole = await json('check', '--store', url(), '--read-data', '--thaw', 'standard', '--thaw-wait');
    expect(whole).toMatchObject({ sound: true, frozen: { objects: 0, bytes: 0, snapshots: 0 } });
  });

  it('does not rewrite a recent cold chunk, even if almost all its rows are obsolete', async () => {
    const { snapshotMap, cluster } = await newestSnapshot();
    const { classes: stored } = await listClusterObjects(cluster);
    const kept = new Set(snapshotMap.rowChunks.map(({ digest }) => digest));
    // Keep the last of the 40 rows of each chunk, so that the revision does not go backwards.
    for (let i = writes.length - 1; i >= 0; i--) if (i % 40 !== 39) writes.splice(i, 1);
    await importAll('GLACIER');
    const after = await newestSnapshot();
    const still = after.snapshotMap.rowChunks
      .map(({ digest }) => digest)
      .filter((digest) => kept.has(digest));
    const young = [...kept].filter((digest) => stored.has(digest));
    expect(young).toHaveLength(5);
    expect(still.sort()).toEqual(young.sort());
    // A retrieval requests only the frozen chunks, not those that are readable or in progress.
    const plan = await planThaw(
      cluster,
      listChunksNeededByRecord(await readRecordWithoutDecrypting(cluster, after.summary.id)),
    );
    expect((await requestThawForPlan(storage, plan, { tier: 'bulk', days: 1 })).asked).toBe(
      plan.frozen.objects,
    );
  });

  it('with a missing chunk retrieves nothing for a restore, but still copies the other snapshots', async () => {
    await importMore(40, 'GLACIER');
    const before = new Set((await newestSnapshot()).snapshotMap.rowChunks.map(({ digest }) => digest));
    await importMore(40);
    const { cluster, snapshotMap, summary } = await newestSnapshot();
    const added = snapshotMap.rowChunks.find(({ digest }) => !before.has(digest))!;
    await storage.delete(chunkName(cluster.id, added.digest));
    const { frozen: left } = await planThaw(cluster, 'all');
    expect(left.objects).toBeGreaterThan(0);
    await rm(file('restored.db'));
    const { code, stderr } = await restore('--thaw', 'bulk');
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringContaining('No retrieval was requested: 1 of the chunks') as string,
    });
    expect((await planThaw(cluster, 'all')).frozen).toEqual(left);

    await run('init', file('copies'), '--copy-keys-from', url());
    const words = ['--from', url(), '--to', file('copies'), '--latest', '2', '--thaw', 'bulk', '--thaw-wait'];
    const copied = await run('copy', ...words, '--json');
    expect({ code: copied.code, stderr: copied.stderr }).toMatchObject({ code: 1 });
    const { snapshots } = JSON.parse(copied.stdout) as { snapshots: { snapshot: string; state: string }[] };
    expect(snapshots.map(({ snapshot, state }) => [snapshot === summary.id, state]).sort()).toEqual([
      [false, 'copied'],
      [true, 'failed'],
    ]);
  });
});
