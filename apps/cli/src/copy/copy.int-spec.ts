import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import {
  clusterByName,
  createCredentialRing,
  issueWriterCredential,
  newTimestampedId,
  decryptMasterKeysAsOwner,
  openStore,
  createOwnerRing,
  putSegment,
  readIdentityFile,
  readSnapshot,
  encryptRecord,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { runCommandLine } from '../run.ts';

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

interface Copied {
  readonly objects: number;
  readonly followed: number;
  readonly keyFiles: { readonly carried: readonly string[]; readonly onlyThere: readonly string[] };
  readonly snapshots: readonly {
    readonly snapshot: string;
    readonly clusterName: string | null;
    readonly state: string;
    readonly error: { readonly code: string } | null;
  }[];
}

const TIMES = ['2026-05-01T00:00:00Z', '2026-05-01T01:00:00Z'] as const;

/** Runs a command line in this process. */
async function kloset(...words: string[]): Promise<Ended> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const { signal } = new AbortController();
  const environment = { XDG_STATE_HOME: process.env['XDG_STATE_HOME'] };
  const code = await runCommandLine(words, { stdout, stderr, environment, signal });
  return { code, stdout: await readText(stdout.end()), stderr: await readText(stderr.end()) };
}

await describeWith(requireEtcd('3.5'), 'copy', () => {
  let folder: string;
  const at = (name: string): string => path.join(folder, name);
  const linkTo = (name: string): string => {
    const link = at(`${name}-by-another-name`);
    symlinkSync(at(name), link);
    return link;
  };
  const owner = (): string[] => ['--key-file', at('me.key')];
  const ids: Record<string, string[]> = { prod: [], dev: [] };
  let places = 0;

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-copy-'));
    const cluster = await EtcdCluster.start();
    try {
      await cluster.etcdctl(['put', 'a', '1']);
      await cluster.etcdctl(['snapshot', 'save', at('a.db')], { member: 0 });
    } finally {
      await cluster.stop();
    }
    await done('init', at('from'), '--generate-identity', at('me.key'));
    for (const name of ['prod', 'dev']) {
      for (const time of TIMES) {
        const where = ['--store', at('from'), ...owner(), '--cluster', name, '--time', time, '--json'];
        ids[name]!.push(
          (JSON.parse(await done('import', at('a.db'), ...where)) as { snapshot: string }).snapshot,
        );
      }
    }
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  async function done(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await kloset(...words);
    if (code !== 0) throw new Error(`${words.join(' ')} ended with ${code}: ${stderr}`);
    return stdout;
  }

  async function newTarget(): Promise<string> {
    const target = at(`to-${++places}`);
    await done('init', target, '--copy-keys-from', at('from'));
    return target;
  }

  async function copied(to: string, ...words: string[]): Promise<Copied & Pick<Ended, 'code' | 'stderr'>> {
    const { code, stdout, stderr } = await kloset(
      'copy',
      '--from',
      at('from'),
      '--to',
      to,
      ...words,
      '--json',
    );
    return { ...(JSON.parse(stdout) as Copied), code, stderr };
  }

  const snapshotStates = ({ snapshots }: Copied): [string, string][] =>
    snapshots.map(({ snapshot, state }): [string, string] => [snapshot, state]).sort();

  function corruptObjects(store: string, kind: string): void {
    for (const name of readdirSync(store, { recursive: true, encoding: 'utf8' })) {
      if (path.basename(path.dirname(name)) !== kind) continue;
      const bytes = readFileSync(path.join(store, name));
      bytes[bytes.length - 1]! ^= 1;
      rmSync(path.join(store, name));
      writeFileSync(path.join(store, name), bytes);
    }
  }

  it('replaces the corrupt chunks of the destination, and fails for a corrupt record', async () => {
    const to = await newTarget();
    await copied(to);
    corruptObjects(to, 'chunks');
    expect(await copied(to)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('corrupt object') as string,
    });
    await done('check', '--store', to);
    corruptObjects(to, 'snapshots');
    expect(await copied(to)).toMatchObject({ code: 1 });
  });

  it('fails if a destination with other keys has corrupt chunks, and the next snapshot avoids them', async () => {
    const to = at('corrupt-with-other-keys');
    await done('init', to, '--generate-identity', at('corrupt.key'));
    const options = [...owner(), '--cluster', 'prod', '--to-key-file', at('corrupt.key')];
    await copied(to, ...options, '--until', TIMES[0]);
    corruptObjects(to, 'chunks');
    const { code, snapshots } = await copied(to, ...options);
    expect([code, snapshots.map(({ state }) => state)]).toEqual([1, ['failed', 'copied']]);
    await done('get', ids['prod']![1]!, 'a', '--store', to, '--key-file', at('corrupt.key'));
    expect(await copied(to, ...options)).toMatchObject({ code: 0 });
  });

  it('copies only the selected snapshots', async () => {
    const to = await newTarget();
    const { prod, dev } = ids as { prod: string[]; dev: string[] };
    const ofProd = await copied(to, '--cluster', 'prod', '--until', TIMES[0], ...owner());
    expect(ofProd.snapshots).toEqual([
      {
        snapshot: prod[0],
        cluster: expect.any(String) as string,
        clusterName: 'prod',
        state: 'copied',
        error: null,
      },
    ]);
    const newest = await copied(to, '--latest', '1', '--dry-run');
    expect(snapshotStates(newest)).toEqual(
      [
        [dev[1], 'missing'],
        [prod[1], 'missing'],
      ].sort(),
    );
    expect(newest.snapshots.map(({ clusterName }) => clusterName)).toEqual([null, null]);
    const [folderOfProd] = readdirSync(path.join(to, 'clusters'));
    expect(snapshotStates(await copied(to, 'latest', '--cluster', folderOfProd!))).toEqual([
      [prod[1], 'copied'],
    ]);
    expect(snapshotStates(await copied(to, dev[0]!, dev[1]!))).toEqual(
      [
        [dev[0], 'copied'],
        [dev[1], 'copied'],
      ].sort(),
    );
    const listed = await done('snapshots', '--store', to, ...owner(), '--json');
    expect((JSON.parse(listed) as unknown[]).length).toBe(4);
  });

  it('prints what it copied, or would copy', async () => {
    const to = await newTarget();
    const copy = (...words: string[]) => done('copy', '--from', at('from'), '--to', to, '-q', ...words);
    expect(await copy('--dry-run', ...owner())).toMatch(
      / +prod\n(.*\n)*would copy 4 snapshots to .*: \d+ objects,/,
    );
    expect(await copy()).toMatch(/^copied 4 snapshots to .*: \d+ objects, .*B\n$/);
    expect(await copy()).toBe('4 snapshots already in the destination\n');
    expect(await copy('--until', '2020-01-01')).toBe('no snapshot matches: nothing was copied\n');
  });

  it('copies the other snapshots if one is damaged, names that one, and fails', async () => {
    const damaged = at('damaged');
    await done('init', damaged, '--copy-keys-from', at('from'));
    await done('copy', '--from', at('from'), '--to', damaged, ...owner());
    const [first, second] = ids['prod']!;
    const prod = readdirSync(path.join(damaged, 'clusters'))
      .map((name) => path.join(damaged, 'clusters', name))
      .find((name) => existsSync(path.join(name, 'snapshots', first!)))!;
    rmSync(path.join(prod, 'snapshots', first!));
    const to = await newTarget();
    const words = ['copy', '--from', damaged, '--to', to];
    expect((await kloset(...words, first!)).stderr).toMatch(/no snapshot in the store/);
    // Delete every chunk, because some are not needed by the remaining snapshot.
    for (const chunk of readdirSync(path.join(prod, 'chunks'))) rmSync(path.join(prod, 'chunks', chunk));
    const { code, stdout, stderr } = await kloset(...words);
    expect([code, stdout]).toEqual([1, expect.stringContaining('1 snapshot could NOT be copied')]);
    expect(stderr).toMatch(new RegExp(`snapshot ${second!} was not copied: clusters/.* is missing`));
    const snapshots = await done('snapshots', '--store', to, ...owner());
    expect([first!, second!, ...ids['dev']!].map((id) => snapshots.includes(id))).toEqual([
      ...[false, false],
      ...[true, true],
    ]);
  });

  it('refuses to re-encrypt a forged snapshot that claims to belong to another cluster', async () => {
    const forged = at('forged');
    await done('init', forged, '--copy-keys-from', at('from'));
    await done('copy', '--from', at('from'), '--to', forged, ...owner(), '--cluster', 'prod');
    const id = await forge(forged, { from: 'prod', as: 'dev', snapshot: ids['prod']![0]! });
    const to = at('sealed-anew');
    await done('init', to, '--generate-identity', at('other.key'));
    const words = ['copy', '--from', forged, '--to', to, '--json', '--to-key-file', at('other.key')];
    const { code, stdout } = await kloset(...words, ...owner());
    expect(code).toBe(1);
    expect((JSON.parse(stdout) as Copied).snapshots.filter(({ state }) => state !== 'copied')).toMatchObject([
      { snapshot: id, state: 'failed', error: { code: 'object.other-cluster' } },
    ]);
    const there = await done('snapshots', '--store', to, '--key-file', at('other.key'), '--json');
    expect((JSON.parse(there) as { cluster: string }[]).map(({ cluster }) => cluster)).toEqual([
      'prod',
      'prod',
    ]);
  });

  /**
   * Forges a copy of a snapshot under another cluster's name, using a writer key that is limited to the
   * original cluster.
   */
  async function forge(
    url: string,
    { from, as, snapshot }: { readonly from: string; readonly as: string; readonly snapshot: string },
  ): Promise<string> {
    const storage = await openStorage(url);
    const store = await openStore(storage);
    const { identities } = await readIdentityFile(at('me.key'));
    const bundle = await decryptMasterKeysAsOwner(store, { identities, passphrases: [] });
    const mine = clusterByName(store, createOwnerRing(bundle), from);
    const { summary, snapshotMap, record } = await readSnapshot(mine, snapshot);
    const reach = { to: 'cluster', id: mine.id, name: as } as const;
    const ring = createCredentialRing({ ...issueWriterCredential(bundle, from), reach });
    const id = newTimestampedId(new Date());
    const parts = encryptRecord(
      ring,
      mine.id,
      { ...summary, id, cluster: as },
      snapshotMap,
      record.neededObjects,
    );
    await storage.put(snapshotRecordName(mine.id, id), parts);
    await storage.close();
    return id;
  }

  it('copies the change log too, also when re-encrypting', async () => {
    const changeLogStore = at('followed');
    await done('init', changeLogStore, '--copy-keys-from', at('from'));
    await done('copy', '--from', at('from'), '--to', changeLogStore, ids['prod']![0]!);
    const storage = await openStorage(changeLogStore);
    const store = await openStore(storage);
    const { identities } = await readIdentityFile(at('me.key'));
    const ring = createOwnerRing(await decryptMasterKeysAsOwner(store, { identities, passphrases: [] }));
    const noRows = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
    const segment = { etcdCluster: 'cdf818194e3a8c32', after: 5, to: 5, times: [] };
    await putSegment(clusterByName(store, ring, 'prod'), segment, noRows, new Date());
    await storage.close();
    const copy = (to: string, ...words: string[]) =>
      kloset('copy', '--from', changeLogStore, '--to', to, ...words);
    const to = await newTarget();
    const dry = await copy(to, '--dry-run', '--json');
    const { stdout } = await copy(to, '--json');
    const [planned, { objects }] = [JSON.parse(dry.stdout) as Copied, JSON.parse(stdout) as Copied];
    expect([planned, JSON.parse(stdout)]).toMatchObject([{ followed: 1, objects }, { followed: 1 }]);
    expect(readdirSync(path.join(to, 'followed'))).toHaveLength(1);
    expect((await copy(to)).stdout).toBe('1 snapshot already in the destination\n');

    const other = at('sealed-again');
    await done('init', other, '--generate-identity', at('again.key'));
    const copyReencrypted = (...words: string[]) =>
      copy(other, ...owner(), '--to-key-file', at('again.key'), '--json', ...words);
    const found = [await copyReencrypted('--dry-run'), await copyReencrypted(), await copyReencrypted()];
    expect(found.map((each) => (JSON.parse(each.stdout) as Copied).followed)).toEqual([1, 1, 0]);
    expect(readdirSync(path.join(other, 'followed'))).toHaveLength(1);
  });

  it('copies added key files, and warns about removed ones', async () => {
    const to = await newTarget();
    await done('keys', 'add', '--store', at('from'), ...owner(), '--generate-identity', at('carol.key'));
    const { carried } = (await copied(to, '--latest', '1')).keyFiles;
    expect(carried).toEqual([expect.stringMatching(/^carol-/)]);
    await done('snapshots', '--store', to, '--key-file', at('carol.key'));
    await done('keys', 'remove', 'carol', '--store', at('from'), ...owner());
    const { keyFiles, stderr } = await copied(to, '--latest', '1');
    expect(keyFiles).toEqual({
      carried: [expect.stringMatching(/^epoch-2-/), expect.stringMatching(/^me-/)],
      onlyThere: [...carried, expect.stringMatching(/^me-/)],
    });
    expect(stderr).toMatch(/only .* has the key file carol-.*keys remove carol-/);
  });

  it.each([
    ['the same store twice', () => ['--to', at('from')], 2, /are the same store/],
    ['the same store by another name', () => ['--to', linkTo('from')], 2, /are the same store/],
    [
      'a destination that does not exist',
      () => ['--to', at('nowhere')],
      1,
      /Create it first: etcd-kloset init .*nowhere --copy-keys-from/,
    ],
    ['--latest 0', () => ['--to', at('x'), '--latest', '0'], 2, /is not a number greater than zero/],
  ])('refuses %s', async (_, words, exitCode, sentence) => {
    const { code, stderr } = await kloset('copy', '--from', at('from'), ...words());
    expect([code, stderr]).toEqual([exitCode, expect.stringMatching(sentence)]);
  });

  it('refuses init --copy-keys-from with additional owners or at an existing store', async () => {
    const more = await kloset(
      'init',
      at('new'),
      '--copy-keys-from',
      at('from'),
      '--generate-identity',
      at('new.key'),
    );
    expect([more.code, more.stderr]).toEqual([2, expect.stringContaining('others cannot be named')]);
    const again = await kloset('init', at('from'), '--copy-keys-from', at('from'));
    expect([again.code, again.stderr]).toEqual([1, expect.stringContaining('there is a store in')]);
  });
});
