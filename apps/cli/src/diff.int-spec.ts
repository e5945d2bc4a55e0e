import { createCipheriv } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type KeyEntry, viewDataDir } from '@etcd-kloset/inspect';
import {
  type Bytes,
  describeWith,
  EtcdCluster,
  type EtcdClient,
  requireEtcd,
  RestoredEtcd,
  run,
  type WriteOperation,
} from '@etcd-kloset/testing';
import * as fc from 'fast-check';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, runProcess, type Program } from './testing/program.ts';

interface Difference {
  readonly change: string;
  readonly key?: string;
  readonly keyBase64?: string;
  readonly before: { readonly value?: string; readonly valueBase64?: string } | null;
  readonly after: Difference['before'];
}
interface Comparison {
  readonly differ: number;
  readonly summary: readonly object[];
  readonly differences: readonly Difference[];
}

const ODD = ['\n\u001b[2J', '\u202e', 'ÿ', '\\x41', ' '].map((text) => Buffer.from(text));
const RAW = [Buffer.of(0xff, 0xfe), Buffer.of(0), Buffer.of(0xc3)];
const MEGABYTE = 'a line of a megabyte of text\n'.repeat(36_158);

/** Random transactions. etcd allows each key only once per transaction. */
const history = fc.array(
  fc.uniqueArray(
    fc.record({
      key: fc.constantFrom(...Array.from({ length: 40 }, (_, i) => Buffer.from(`/app/${i}`)), ...ODD, ...RAW),
      value: fc.option(fc.constantFrom<Bytes>('', 'a', 'b', 'b\n', ...ODD, ...RAW)),
    }),
    { minLength: 1, maxLength: 5, selector: ({ key }) => key.toString('hex') },
  ),
  { minLength: 120, maxLength: 120, size: 'max' },
);

async function write(client: EtcdClient): Promise<void> {
  const [transactions] = await fc.sample(history, { numRuns: 1 });
  for (const writes of transactions!) {
    await client.txn(
      writes.map(({ key, value }): WriteOperation => (value === null ? { delete: key } : { key, value })),
    );
  }
}

await describeWith(requireEtcd(), 'diff', (tools) => {
  let program: Program;
  let folder: string;
  let cluster: EtcdCluster;
  let client: EtcdClient;
  let owner: string[];
  let live: string[];
  const snapshots: string[] = [];

  async function backUp(): Promise<string> {
    const backup = ['backup', ...owner, '--cluster', 'c', ...live];
    return (await program.runAndParseJson<SnapshotDocument>(backup)).snapshot;
  }
  async function compared(...words: readonly string[]): Promise<Comparison> {
    const { code, stdout, stderr } = await program.run(['diff', ...words, ...owner, ...live, '--json']);
    if (code !== 0 && code !== 1) throw new Error(stderr);
    const comparison = JSON.parse(stdout) as Comparison;
    expect(code).toBe(comparison.differ === 0 ? 0 : 1);
    return comparison;
  }

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-diff-'));
    [program, cluster] = await Promise.all([buildProgram(), EtcdCluster.start()]);
    client = await cluster.createClient();
    live = ['--endpoints', cluster.endpoints[0]!];
    const identity = path.join(folder, 'me.key');
    await program.runAndParseJson(['init', path.join(folder, 'store'), '--generate-identity', identity]);
    owner = ['--store', path.join(folder, 'store'), '--key-file', identity];
    for (let i = 0; i < 2; i++) {
      await write(client);
      await client.put('/text', i === 0 ? MEGABYTE : MEGABYTE.replace(/text\n$/, 'words\n'));
      snapshots.push(await backUp());
    }
  });
  afterAll(async () => {
    await cluster.stop();
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  it('finds what etcdctl finds in two restored clusters', async () => {
    const [before, after] = await Promise.all(
      snapshots.map(async (snapshot) => {
        const file = path.join(folder, `${snapshot}.db`);
        await program.runAndParseJson(['restore', snapshot, ...owner, '--output', file]);
        const restored = await RestoredEtcd.fromFile(tools, file);
        try {
          const words = [
            '--endpoints',
            restored.member.endpoint,
            'get',
            '',
            '--prefix',
            '--write-out',
            'json',
          ];
          const { stdout } = await run(tools.etcdctl, words, { env: { ...process.env, ETCDCTL_API: '3' } });
          const { kvs } = JSON.parse(stdout) as { kvs: { key: string; value?: string }[] };
          return new Map(kvs.map(({ key, value = '' }) => [key, value]));
        } finally {
          await restored.stop();
        }
      }),
    );
    const keys = [...new Set([...before!.keys(), ...after!.keys()])];
    const expected = keys
      .filter((key) => before!.get(key) !== after!.get(key))
      .map((key) => [key, before!.get(key), after!.get(key)]);
    expect(expected.length).toBeGreaterThan(10);
    const base64 = (text: string | undefined, raw: string | undefined): string | undefined =>
      text === undefined ? raw : Buffer.from(text).toString('base64');
    const found = await compared(...snapshots);
    expect(
      new Set(
        found.differences.map((each) => [
          base64(each.key, each.keyBase64),
          base64(each.before?.value, each.before?.valueBase64),
          base64(each.after?.value, each.after?.valueBase64),
        ]),
      ),
    ).toEqual(new Set(expected));
  });

  it('exits with 0 if a snapshot, a file, a data directory and the live cluster are equal', async () => {
    const file = path.join(folder, 'same.db');
    await program.runAndParseJson(['restore', snapshots[1]!, ...owner, '--output', file]);
    const { dataDir } = cluster.members[0]!;
    for (const [a, b] of [
      ['latest', 'live'],
      [dataDir, file],
      [`${file}@200`, 'live@200'],
    ] as const) {
      const ended = await program.run(['diff', a, b, ...owner, ...live]);
      expect({ a, b, ...ended }).toMatchObject({ code: 0, stdout: '' });
    }
  });

  it('exits with 5 if a file does not match its checksum, even if no key differs', async () => {
    const file = path.join(folder, 'corrupt.db');
    await program.runAndParseJson(['restore', snapshots[1]!, ...owner, '--output', file]);
    const bytes = readFileSync(file);
    bytes[bytes.length - 1]! ^= 1;
    await writeFile(file, bytes);
    expect(await program.run(['diff', snapshots[1]!, file, ...owner])).toMatchObject({
      code: 5,
      stderr: expect.stringContaining(`${file} is corrupt`) as string,
    });
  });

  it('fails if etcd writes to a data directory while it is being read', async () => {
    const view = await viewDataDir(cluster.members[0]!.dataDir);
    const entries: KeyEntry[] = [];
    for await (const block of view.entries()) entries.push(...block);
    await client.put('/text', MEGABYTE);
    await backUp();
    await expect(view.readValues(entries, () => undefined)).rejects.toMatchObject({ code: 'look.in-use' });
    await view.close();
  });

  it('shows Kubernetes objects by kubectl name, omits noise, and lists those with external resources first', async () => {
    const object = (kind: string, name: string, fields: object): string =>
      JSON.stringify({ apiVersion: 'v1', kind, metadata: { name, resourceVersion: '7' }, ...fields });
    const put = (place: string, value: string): Promise<bigint> => client.put(`/registry/${place}`, value);
    const volume = { spec: { csi: { driver: 'disk.example.com', volumeHandle: 'vol-1' } } };
    await put('persistentvolumes/pv-1', object('PersistentVolume', 'pv-1', volume));
    await put('secrets/shop/key', object('Secret', 'key', { data: { token: 'b2xk' } }));
    await put('configmaps/shop/web', object('ConfigMap', 'web', { data: { colour: 'red', size: '1' } }));
    await put('configmaps/other/web', object('ConfigMap', 'web', {}));
    const before = await backUp();
    await client.delete('/registry/persistentvolumes/pv-1');
    await put('secrets/shop/key', object('Secret', 'key', { data: { token: 'bmV3' } }));
    await put('configmaps/shop/web', object('ConfigMap', 'web', { data: { colour: 'blue', size: '1' } }));
    await put('configmaps/other/web', object('ConfigMap', 'web', {}).replace('"7"', '"8"'));
    await put('events/shop/web.1', object('Event', 'web.1', {}));

    const words = [...owner, ...live];
    const { code, stdout, stderr } = await program.run(['diff', before, 'live', ...words]);
    expect(code).toBe(1);
    expect(stdout).toMatch(
      new RegExp(
        [
          'before  snapshot .*\nafter   the live cluster, .*\n\n',
          'After a restore, check these objects first.*\n  removed persistentvolumes/pv-1: Volume vol-1 .*\n\n',
          'KIND +NAMESPACE +ADDED +REMOVED +CHANGED\nconfigmaps +shop +0 +0 +1\n',
          '[^]*\nchanged configmaps/web -n shop\n@@ data\n[^@]*-  colour: red\n\\+  colour: blue\n',
          '[^]*\nchanged secrets/key -n shop\n@@ data\n[^@]*-  token: hidden value 1\n\\+  token: hidden value 2\n$',
        ].join(''),
      ),
    );
    expect(stderr).toMatch(/^omitted: 1 event or lease, .*; 1 object in which only/);

    const { differences } = await compared(before, 'live', 'cm/web', '-n', 'shop');
    expect(differences.map(({ key }) => key)).toEqual(['/registry/configmaps/shop/web']);
    expect((await compared(before, 'live', '-n', 'shop', '--include-noise')).differ).toBe(3);
    expect((await compared(before, 'live', '/registry/configmaps', '--summary')).summary).toEqual([
      { kind: 'configmaps', namespace: 'shop', added: 0, removed: 0, changed: 1 },
    ]);
  });

  it('`diff` and `log` mask variables and passwords unless --show-secrets is given, and show that they changed', async () => {
    const put = (value: string): Promise<bigint> => {
      const spec = { env: [{ name: 'DB', value }], adminPassword: 'marked-and-unchanged' };
      return client.put(
        '/registry/deployments/shop/db',
        JSON.stringify({ apiVersion: 'apps/v1', kind: 'Deployment', spec }),
      );
    };
    const first = await put('marked-first');
    await put('marked-second');
    const cluster = [...owner, '--cluster', 'masked'];
    await program.runAndParseJson(['backup', ...cluster, ...live]);
    for (const command of [
      ['diff', `latest@${first}`, 'latest'],
      ['log', 'deploy/db', '-n', 'shop'],
    ])
      for (const format of [[], ['--json']]) {
        const { stdout } = await program.run([...command, ...cluster, ...format]);
        expect(stdout).not.toContain('marked-');
        expect(new Set(stdout.match(/hidden value \d/g)).size).toBe(3);
        const shown = await program.run([...command, ...cluster, ...format, '--show-secrets']);
        expect(shown.stdout).toMatch(/marked-first[^]*marked-second/);
      }
    await client.delete('/registry/deployments/shop/db');
  });

  it('`log` lists each version once across all snapshots, with the best known time', async () => {
    const times: string[] = [];
    const backUpTimed = async (): Promise<void> => {
      const document = await program.runAndParseJson<SnapshotDocument>([
        'backup',
        ...owner,
        '--cluster',
        'l',
        ...live,
      ]);
      times.push(document.time);
    };
    const put = (replicas: number): Promise<bigint> =>
      client.put(
        '/registry/deployments/shop/web',
        JSON.stringify({ apiVersion: 'apps/v1', kind: 'Deployment', spec: { replicas } }),
      );
    const first = await put(1);
    await backUpTimed();
    const [second, third] = [await put(2), await put(3)];
    await backUpTimed();
    await backUpTimed();
    await client.delete('/registry/deployments/shop/web');
    await client.compact(await client.put('/text', 'short'), true);
    await backUpTimed();
    const fifth = await put(5);
    await backUpTimed();

    const words = ['log', 'deploy/web', '-n', 'shop', ...owner, '--cluster', 'l'];
    const versions = await program.runAndParseJson<Record<string, unknown>[]>(words);
    expect(versions.map((each) => [each['revision'], each['deleted'], each['after'], each['until']])).toEqual(
      [
        [Number(first), false, null, times[0]],
        [Number(second), false, times[0], times[1]],
        [Number(third), false, times[0], times[1]],
        [null, true, times[2], times[3]],
        [Number(fifth), false, times[3], times[4]],
      ],
    );
    const { stdout } = await program.run(words);
    expect(stdout).toMatch(
      /\nrevision \d+, between .* and .*, first in snapshot .*\n@@ spec\n[^@]*-  replicas: 2\n\+  replicas: 3\n/,
    );
    expect(stdout).toMatch(
      /\ndeleted at a compacted revision, between .*\nto restore it: etcd-kloset get .*\n(-.*\n)+\nrevision/,
    );
  });

  it('`log` decrypts old versions with the encryption keys of their time', async () => {
    const config = path.join(folder, 'encryption.json');
    for (const name of ['old', 'new']) {
      const [secret, iv] = [Buffer.alloc(32, name), Buffer.alloc(16, name)];
      const provider = { aescbc: { keys: [{ name, secret: secret.toString('base64') }] } };
      const resources = [{ resources: ['secrets'], providers: [provider] }];
      await writeFile(config, JSON.stringify({ kind: 'EncryptionConfiguration', resources }));
      const object = { apiVersion: 'v1', kind: 'Secret', type: `of-the-${name}-key` };
      const cipher = createCipheriv('aes-256-cbc', secret, iv);
      const ciphertext = Buffer.concat([iv, cipher.update(JSON.stringify(object)), cipher.final()]);
      const head = Buffer.from(`k8s:enc:aescbc:v1:${name}:`);
      await client.put('/registry/secrets/shop/sealed', Buffer.concat([head, ciphertext]));
      await program.runAndParseJson(['backup', ...owner, '--cluster', 'k', ...live, '--attach', config]);
    }
    const words = ['log', 'secret/sealed', '-n', 'shop', ...owner, '--cluster', 'k'];
    expect(await program.runAndParseJson(words)).toMatchObject([
      { value: { object: { type: 'of-the-old-key' } } },
      { value: { object: { type: 'of-the-new-key' } } },
    ]);
    // A backup without attachments, as taken by hand right after a mistake.
    await program.runAndParseJson(['backup', ...owner, '--cluster', 'k', ...live]);
    const get = ['get', 'latest', 'secret/sealed', '-n', 'shop', '--manifest', ...owner, '--cluster', 'k'];
    expect(await program.runAndParseJson(get)).toMatchObject([{ object: { type: 'of-the-new-key' } }]);
    // The newest snapshot still has the version from before the rotation, but only an earlier one has its key.
    const newest = await program.runAndParseJson<{ snapshot: string }>([
      'backup',
      ...owner,
      '--cluster',
      'k',
      ...live,
      '--attach',
      config,
    ]);
    expect(await program.runAndParseJson([...get.with(1, newest.snapshot), '--all-versions'])).toMatchObject([
      { object: { type: 'of-the-old-key' } },
      { object: { type: 'of-the-new-key' } },
    ]);
  });

  it('exits with 2 on a failure, so that a failure never looks like a difference', async () => {
    const fail = async (...words: readonly string[]): Promise<void> =>
      expect(await program.run(['diff', ...words])).toMatchObject({ code: 2, stdout: '' });
    await fail(snapshots[0]!, snapshots[1]!, ...owner.slice(0, 2), '--key-file', path.join(folder, 'no.key'));
    await fail(snapshots[0]!, 'live', ...owner, '--endpoints', '127.0.0.1:1');
    await fail(snapshots[0]!, snapshots[1]!, 'no-such-key', ...owner);
    await fail(snapshots[0]!, 'no-such-file', ...owner);
    const words = [program.folder + '/etcd-kloset.js', 'diff', ...snapshots, ...owner];
    const line = [process.execPath, ...words].map((word) => `'${word}'`).join(' ');
    expect((await runProcess('/bin/sh', ['-c', `${line} > /dev/full`])).code).toBe(2);
  });
});
