import { chmodSync, cpSync, mkdtempSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildProgram, type Program } from './testing/program.ts';

interface Planned {
  readonly clusters: readonly {
    readonly cluster: string;
    readonly stopped: { readonly code: string } | null;
    readonly forgotten: readonly string[];
    readonly snapshots: readonly { readonly snapshot: string; readonly keep: boolean }[];
  }[];
}

/** The three snapshots of `prod` in the store that commit 724c6f4 wrote. */
const [first, second, newest] = [
  '20261220t002909727z-f6e0e203',
  '20261220t002943121z-f05effb5',
  '20261220t002953063z-0a30792a',
];

let program: Program;
beforeAll(async () => (program = await buildProgram()));
afterAll(() => program.removeTemporaryBuild());

let folder: string;
let maintenanceOptions: string[];
beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'cli-forget-'));
  cpSync(path.resolve(import.meta.dirname, '../../../test/released/format-1'), folder, { recursive: true });
  // git preserves neither file modes nor modification times.
  chmodSync(path.join(folder, 'keeper.key'), 0o600);
  const clusters = path.join(folder, 'store/clusters');
  for (const cluster of readdirSync(clusters)) {
    for (const id of readdirSync(path.join(clusters, cluster, 'snapshots'))) {
      const time = new Date(id.replace(/^(....)(..)(..)t(..)(..)(..)(...)z-.*$/, '$1-$2-$3T$4:$5:$6.$7Z'));
      utimesSync(path.join(clusters, cluster, 'snapshots', id), time, time);
    }
  }
  maintenanceOptions = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'keeper.key')];
});
afterEach(() => rmSync(folder, { recursive: true }));

const listed = async (...more: readonly string[]): Promise<string[]> =>
  (
    await program.runAndParseJson<{ snapshot: string }[]>([
      'snapshots',
      '--cluster',
      'prod',
      ...maintenanceOptions,
      ...more,
    ])
  ).map(({ snapshot }) => snapshot);

describe('retention in a store from an earlier release', () => {
  it('previews the rules, forgets, undoes, and prunes', async () => {
    const shown = await program.run(['forget', '--keep-last', '1', '--dry-run', ...maintenanceOptions]);
    expect(shown.code).toBe(0);
    expect(shown.stdout).toMatch(new RegExp(`${first} +prod .* forget +no rule keeps it`));
    expect(shown.stdout).toMatch(new RegExp(`${newest} +prod .* keep +newest, newest verified, last`));
    expect(shown.stdout).toContain('would keep 3 snapshots and forget 2; nothing was changed');
    expect(await listed()).toEqual([first, second, newest]);

    const done = await program.runAndParseJson<Planned>([
      'forget',
      '--keep-last',
      '1',
      '--cluster',
      'prod',
      ...maintenanceOptions,
    ]);
    expect(done.clusters[0]!.forgotten).toEqual([first, second]);
    expect(await listed()).toEqual([newest]);
    expect(await listed('--forgotten')).toEqual([first, second]);
    await program.runAndParseJson(['forget', '--undo', second, ...maintenanceOptions]);
    expect(await listed()).toEqual([second, newest]);

    const pruned = await program.runAndParseJson<{ clusters: { cluster: string; removed: string[] }[] }>([
      'prune',
      ...maintenanceOptions,
    ]);
    expect(pruned.clusters.map(({ removed }) => removed).flat()).toEqual([first]);
    expect(await listed('--forgotten')).toEqual([]);
    const identity = ['--key-file', path.join(folder, 'identity.txt')];
    const whole = await program.run([
      'check',
      '--store',
      path.join(folder, 'store'),
      '--read-data',
      ...identity,
    ]);
    expect([whole.code, whole.stderr]).toMatchObject([0, expect.any(String)]);
  });

  it('keeps pinned snapshots and the newest one, even if they are named by id', async () => {
    await program.runAndParseJson(['pin', first, ...maintenanceOptions]);
    const shown = await program.run(['snapshots', ...maintenanceOptions]);
    expect(shown.stdout).toMatch(new RegExp(`${first} .* pinned$`, 'm'));
    const { clusters } = await program.runAndParseJson<Planned>([
      'forget',
      '--keep-last',
      '1',
      '--cluster',
      'prod',
      ...maintenanceOptions,
    ]);
    expect(clusters[0]!.forgotten).toEqual([second]);
    for (const [words, reason] of [
      [['forget', first], 'is pinned and cannot be forgotten'],
      [['forget', newest], 'is the newest snapshot of its cluster and cannot be forgotten'],
    ] as const) {
      const refused = await program.run([...words, ...maintenanceOptions]);
      expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining(reason)]);
    }
    await program.runAndParseJson(['pin', first, '--undo', ...maintenanceOptions]);
    expect((await program.run(['forget', first, ...maintenanceOptions])).code).toBe(0);
  });

  it.each<[string[], number, string]>([
    [['forget'], 2, 'No rule says which snapshots to keep.'],
    [['forget', '--keep-daily', '0'], 2, 'no rule says which snapshots to keep'],
    [['forget', '--keep-within', '0d'], 2, 'no rule says which snapshots to keep'],
    [['forget', '--keep-within', '30'], 2, '"30" is not a duration such as 2y5m7d3h'],
    [['forget', '--keep-daily', 'many'], 2, '--keep-daily many is not a number of snapshots to keep'],
    [['forget', '--keep-within', '3 days'], 2, 'is not a duration such as 2y5m7d3h'],
    [['forget', '--keep-last', '1', '--time-zone', 'Europe/Berln'], 2, 'is not a time zone'],
    [['forget', '--undo', '--keep-last', '1'], 2, '--undo needs the ids of the snapshots'],
    [['forget', first, '--keep-last', '1'], 2, 'ids and --keep options exclude each other'],
    ...['forget --keep-last 1', 'status', 'check', 'snapshots'].map((words): [string[], number, string] => [
      [...words.split(' '), '--cluster', 'Prod'],
      1,
      'Did you mean prod? There are backups of ',
    ]),
    [
      ['forget', 'latest', '--cluster', 'prod', '--dry-run'],
      1,
      'is the newest snapshot of its cluster and cannot be forgotten',
    ],
    [['pin', newest, '--until', '2020-01-01'], 2, 'is in the past'],
  ])('refuses %j', async (words, code, sentence) => {
    const refused = await program.run([...words, ...maintenanceOptions]);
    expect([refused.code, refused.stderr]).toEqual([code, expect.stringContaining(sentence)]);
    const lines = refused.stderr.trim().split('\n');
    expect(lines).toEqual([...new Set(lines)]);
  });

  it('refuses a writer key', async () => {
    const writer = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'writer.key')];
    for (const words of [['forget', '--keep-last', '1'], ['prune'], ['pin', '--undo', first]]) {
      const refused = await program.run([...words, ...writer]);
      expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('A writer key was given')]);
    }
  });
});
