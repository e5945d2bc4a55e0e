import { chmodSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, requireEtcd, RestoredEtcd } from '@etcd-kloset/testing';
import { buildProgram, type Program } from './testing/program.ts';

const RELEASED = path.resolve(import.meta.dirname, '../../../test/released/format-1');

interface CheckDocument {
  readonly sound: boolean;
  readonly listed: { readonly objects: number };
  readonly incomplete: readonly { readonly snapshot: string }[];
}
interface RepairDocument {
  readonly done: readonly { readonly do: string; readonly object: string }[];
  readonly planned: readonly { readonly do: string; readonly object: string }[];
}
interface Restored {
  readonly file: string;
  readonly statusHash: number;
  readonly warnings: readonly string[];
}

/**
 * Digest prefixes in the first release's store: a row chunk that three snapshots share, and a bucket chunk.
 */
const [SHARED_ROWS, BUCKETS] = ['b9a7', '2f02'];
const SECOND = '20261220t002943121z-f05effb5';

await describeWith(requireEtcd(), 'check and repair', (tools) => {
  let program: Program;
  let folder: string;
  let owner: string[];
  let maintenanceOptions: string[];
  let prod: { readonly snapshot: string; readonly statusHash: number };
  const at = (...names: string[]): string => path.join(folder, ...names);

  beforeAll(async () => (program = await buildProgram()));
  afterAll(() => {
    program.removeTemporaryBuild();
  });
  beforeEach(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-care-'));
    cpSync(RELEASED, folder, { recursive: true });
    for (const file of ['identity.txt', 'keeper.key', 'writer.key']) chmodSync(at(file), 0o600);
    owner = ['--store', at('store'), '--key-file', at('identity.txt')];
    maintenanceOptions = ['--store', at('store'), '--key-file', at('keeper.key')];
    prod = (
      await program.runAndParseJson<(typeof prod)[]>([
        'snapshots',
        ...maintenanceOptions,
        '--cluster',
        'prod',
      ])
    )[0]!;
  });
  afterEach(() => {
    rmSync(folder, { recursive: true, force: true });
  });

  /** Deletes objects of the cluster `prod`. */
  function lose(kind: 'tables' | 'chunks', digest = ''): void {
    const record = readdirSync(at('store'), { recursive: true, encoding: 'utf8' }).find((name) =>
      name.endsWith(prod.snapshot),
    )!;
    const ofCluster = path.dirname(path.dirname(at('store', record)));
    for (const name of readdirSync(path.join(ofCluster, kind))) {
      if (name.startsWith(digest)) rmSync(path.join(ofCluster, kind, name));
    }
  }

  it('checks part of the store, and shows the results of earlier checks', async () => {
    const quick = await program.runAndParseJson<CheckDocument>(['check', ...maintenanceOptions, '--quick']);
    expect(quick.listed.objects).toBeGreaterThan(3);
    expect(
      await program.runAndParseJson(['check', ...maintenanceOptions, '--read-all-within', '30d']),
    ).toMatchObject({
      sound: true,
    });
    const reported = await program.run(['check', ...maintenanceOptions, '--last', '--cluster', 'prod']);
    expect(reported).toMatchObject({ code: 0, stdout: expect.stringMatching(/prod .*intact/) as string });
    lose('tables');
    expect((await program.run(['check', ...maintenanceOptions, '--quick'])).code).toBe(1);
    expect(await program.run(['check', ...maintenanceOptions, '--last'])).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/prod .*problem[\s\S]*missing: .*tables/) as string,
    });
    const both = await program.run(['check', ...maintenanceOptions, '--quick', '--read-all-within', '30d']);
    expect(both).toMatchObject({ code: 2, stderr: expect.stringContaining('exclude each other') as string });
  });

  it('rebuilds lost tables after confirmation, and the restore is unchanged', async () => {
    lose('tables');
    const asked = await program.run(['repair', ...owner, '--json']);
    expect(asked.code).toBe(1);
    const { planned } = JSON.parse(asked.stdout) as RepairDocument;
    expect(new Set(planned.map((step) => step.do))).toEqual(new Set(['make table']));
    const { done } = await program.runAndParseJson<RepairDocument>(['repair', ...owner, '--yes']);
    expect(done.map(({ object }) => object)).toEqual(planned.map(({ object }) => object));
    expect(await program.runAndParseJson(['check', ...owner, '--read-data'])).toMatchObject({ sound: true });
    const words = ['restore', prod.snapshot, ...owner, '--cluster', 'prod', '--output', at('prod.db')];
    expect(await program.runAndParseJson(words)).toMatchObject({ statusHash: prod.statusHash });
  });

  it('trusts a snapshot again once its corrupt chunk was replaced by hand', async () => {
    const chunk = readdirSync(at('store'), { recursive: true, encoding: 'utf8' }).find((name) =>
      name.includes(`/chunks/${SHARED_ROWS}`),
    )!;
    const intactBytes = readFileSync(at('store', chunk));
    const listProblemCodes = async (): Promise<string[]> => {
      const { stdout } = await program.run(['status', ...owner, '--cluster', 'prod', '--json']);
      return (JSON.parse(stdout) as { problems: { code: string }[] }).problems.map(({ code }) => code);
    };
    chmodSync(at('store', chunk), 0o600);
    writeFileSync(at('store', chunk), Buffer.alloc(intactBytes.length));
    expect((await program.run(['check', ...owner])).code).toBe(1);
    expect(await listProblemCodes()).toContain('backup.incomplete');
    expect((await program.run(['check', ...owner, '--quick'])).code).toBe(1);
    expect(await listProblemCodes()).toContain('store.damaged');

    writeFileSync(at('store', chunk), intactBytes);
    const repairAdvice = 'until `etcd-kloset repair` has repaired them or found them intact';
    expect((await program.run(['check', ...owner])).stderr).toContain(repairAdvice);
    expect(await program.runAndParseJson(['repair', ...owner])).toMatchObject({ done: [], left: [] });
    expect(await listProblemCodes()).not.toContain('backup.incomplete');
    expect((await program.run(['check', ...owner])).stderr).not.toContain(repairAdvice);
  });

  it('rebuilds a lost chunk from the next backup, which reuses the rebuilt tables', async () => {
    const file = at('third.db');
    await program.runAndParseJson(['restore', 'latest', ...owner, '--cluster', 'prod', '--output', file]);
    const backUp = async (): Promise<number> => {
      const words = ['import', file, ...owner, '--cluster', 'prod'];
      return (await program.runAndParseJson<{ rows: { new: number } }>(words)).rows.new;
    };
    lose('tables');
    await program.runAndParseJson(['repair', ...owner, '--yes']);
    expect(await backUp()).toBe(0);
    lose('chunks', SHARED_ROWS);
    expect((await program.run(['repair', ...owner, '--yes'])).code).toBe(5);
    expect(await backUp()).toBe(26);
    const { done } = await program.runAndParseJson<RepairDocument>(['repair', ...owner, '--yes']);
    expect(done.map((step) => step.do)).toEqual([
      'make chunk',
      ...['mark whole', 'mark whole', 'mark whole', 'mark whole'],
    ]);
    const checked = await program.runAndParseJson<CheckDocument>(['check', ...owner, '--read-data']);
    expect(checked).toMatchObject({ sound: true, incomplete: [] });
  });

  it('copies a repaired store without a key, including replacement objects and recorded losses', async () => {
    lose('tables');
    lose('chunks', SHARED_ROWS);
    expect((await program.run(['repair', ...owner, '--yes'])).code).toBe(5);
    await program.runAndParseJson(['init', at('other'), '--copy-keys-from', at('store')]);
    const copy = () => program.run(['copy', '--from', at('store'), '--to', at('other'), '--json']);
    expect(await copy()).toMatchObject({
      code: 5,
      stderr: expect.stringContaining('is incomplete in the source') as string,
    });
    const [here, there] = await Promise.all(
      [at('store'), at('other')].map((store) =>
        program.runAndParseJson<CheckDocument>(['check', '--store', store, ...owner.slice(2), '--read-data']),
      ),
    );
    expect(here).toMatchObject({ sound: true });
    expect([there!.sound, there!.incomplete]).toEqual([true, here!.incomplete]);
    expect(JSON.parse((await copy()).stdout)).toMatchObject({ objects: 0 });
  });

  it('restores a lost chunk from a copy', async () => {
    cpSync(at('store'), at('copy'), { recursive: true });
    lose('chunks', SHARED_ROWS);
    await program.runAndParseJson(['repair', ...owner, '--from', at('copy'), '--yes']);
    expect(await program.runAndParseJson(['check', ...owner, '--read-data'])).toMatchObject({ sound: true });
  });

  it.each([
    [
      'rows',
      SHARED_ROWS,
      /has permanently lost 26 of 54 rows/,
      /has lost 26 of 54 rows: keys may have an older value/,
    ],
    [
      'other buckets',
      BUCKETS,
      /has permanently lost all buckets but `key`/,
      /has lost all buckets .* users and leases$/,
    ],
  ])(
    'reports permanent losses, and etcd starts on the remaining data: %s',
    async (_, digest, expectedMessage, expectedWarning) => {
      lose('chunks', digest);
      expect(await program.run(['repair', ...owner, '--yes'])).toMatchObject({
        code: 5,
        stdout: expect.stringMatching(/\d snapshots? could not be repaired; take a backup/) as string,
        stderr: expect.stringContaining('PERMANENTLY LOST') as string,
      });
      expect(await program.run(['repair', ...owner, '--quiet'])).toMatchObject({
        code: 5,
        stdout: 'nothing was repaired, and the recorded losses remain\n',
        stderr: expect.stringContaining(`prod: snapshot ${SECOND} is incomplete`) as string,
      });
      expect((await program.run(['check', ...owner])).stdout).toMatch(
        /is intact, except for \d incomplete snapshot/,
      );
      const { sound, incomplete } = await program.runAndParseJson<CheckDocument>(['check', ...owner]);
      expect([sound, incomplete.map(({ snapshot }) => snapshot).includes(SECOND)]).toEqual([true, true]);
      expect((await program.run(['restore-points', ...owner, '--json'])).stdout).not.toContain(SECOND);
      expect((await program.run(['restore-points', '/', ...owner, '--json'])).stdout).toContain(SECOND);
      const words = ['restore', SECOND, ...owner, '--cluster', 'prod', '--output', at('left.db')];
      expect(await program.run(words)).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(expectedMessage) as string,
      });
      const { file, warnings, ...result } = await program.runAndParseJson<Restored>([
        ...words,
        '--allow-incomplete',
      ]);
      expect(result).toMatchObject({
        verification: 'unverified',
        verifiedUpTo: null,
        lost: { buckets: digest === BUCKETS },
      });
      const { stdout, stderr } = await program.run([...words.with(-1, at('again.db')), '--allow-incomplete']);
      expect(stdout).toMatch(/status hash +[0-9a-f]{8}\n/);
      expect(stderr).toMatch(/restore point: .*, INCOMPLETE\n/);
      expect(warnings[0]).toMatch(expectedWarning);
      expect((await program.run(['ls', SECOND, ...owner])).code).toBe(digest === BUCKETS ? 0 : 5);
      const etcd = await RestoredEtcd.fromFile(tools, file);
      try {
        expect((await etcd.client.hashKV(68n)).hash).toBeGreaterThan(0);
      } finally {
        await etcd.stop();
      }
    },
  );
});
