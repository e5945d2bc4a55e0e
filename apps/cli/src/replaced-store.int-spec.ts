import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, requireEtcd } from '@etcd-kloset/testing';
import { findCommands } from './testing/printed-commands.ts';
import { buildProgram, type Program } from './testing/program.ts';
import { copySnapshotFixtures } from './testing/snapshot-files.ts';

interface Made {
  readonly id: string;
}

/**
 * An attacker who controls the storage and knows an owner's public key can create a store that the owner's
 * key opens.
 */
await describeWith(requireEtcd(), 'a store that was replaced by a forged one', () => {
  let program: Program;
  let folder: string;
  let right: string;
  let wrong: string;
  const at = (name: string): string => path.join(folder, name);
  const owner = (): string[] => ['--store', at('store'), '--key-file', at('me.key')];
  /** Simulates another machine, which has never seen the store. */
  const elsewhere = (name: string) => ({ env: { XDG_STATE_HOME: at(name) } });
  const restore = (output: string): string[] => ['restore', 'latest', ...owner(), '--output', at(output)];

  beforeAll(async () => {
    program = await buildProgram();
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-exchanged-'));
    ({ id: right } = await program.runAndParseJson<Made>([
      'init',
      at('store'),
      '--generate-identity',
      at('me.key'),
    ]));
    const recipient = /age1pq1\S+/.exec(readFileSync(at('me.key'), 'utf8'))![0];
    ({ id: wrong } = await program.runAndParseJson<Made>(['init', at('false'), '--recipient', recipient]));
    const { tiny } = await copySnapshotFixtures(folder);
    for (const store of ['store', 'false']) {
      await program.runAndParseJson([
        ...['import', tiny, '--cluster', 'prod'],
        ...['--store', at(store), '--key-file', at('me.key')],
      ]);
    }
    renameSync(at('store'), at('kept'));
    renameSync(at('false'), at('store'));
  });

  afterAll(() => {
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  it('is neither read nor written on a machine that knows the original', async () => {
    for (const words of [
      restore('false.db'),
      ['import', at('tiny.db'), '--cluster', 'prod', ...owner()],
      ['keys', 'writer', ...owner(), '--output', at('writer.key')],
      ['check', '--read-data', ...owner()],
      ['snapshots', ...owner()],
      ['status', ...owner()],
      ['check', '--store', at('store')],
      ['keys', 'list', '--store', at('store')],
    ]) {
      const { code, stderr } = await program.run(words);
      expect(code).toBe(1);
      expect(stderr).toContain(`its id is ${wrong}, and was ${right}`);
      expect(stderr).toContain(`--store-id ${wrong}`);
    }
  });

  it('is refused as the source or destination of a copy, and the error names the matching option', async () => {
    const keys = ['--key-file', at('me.key'), '--to-key-file', at('me.key')];
    for (const [from, to, option] of [
      ['store', 'kept', '--store-id'],
      ['kept', 'store', '--to-store-id'],
    ] as const) {
      const words = ['copy', '--from', at(from), '--to', at(to), ...keys];
      const { code, stderr } = await program.run(words);
      expect(code).toBe(1);
      expect(stderr).toContain(` ${option} ${wrong}`);
      expect(
        (await program.run([...words, option, wrong, '--dry-run'], elsewhere(`copy ${from}`))).code,
      ).toBe(0);
    }
  });

  it('is refused with the original --store-id, whatever this machine has seen', async () => {
    for (const key of [owner(), ['--store', at('store')]]) {
      const words = ['check', ...key, '--store-id', right.toUpperCase()];
      const { code, stderr } = await program.run(words, elsewhere('new'));
      expect(code).toBe(1);
      expect(stderr).toContain(`is ${wrong}, not ${right}`);
    }
  });

  it.each([
    ['restore', () => restore('told.db')],
    ['keys writer', () => ['keys', 'writer', ...owner(), '--output', at('told.key')]],
    ['status', () => ['status', ...owner(), '--max-age', '36500d']],
  ])('is refused by %s on a new machine, until the printed command names it', async (name, getWords) => {
    const machine = elsewhere(name);
    // A command without a key cannot verify the store, so it must not make the machine trust it.
    await program.runAndParseJson(['check', '--store', at('store')], machine);
    const { code, stderr } = await program.run(getWords(), machine);
    expect(code).toBe(1);
    expect(stderr).toContain(`the identity file was created for the store ${right}`);
    expect((await program.run(['snapshots', ...owner()], machine)).code).toBe(1);
    expect((await program.run(findCommands(stderr).at(-1)!.words, machine)).stderr).not.toContain(right);
    await program.runAndParseJson(['snapshots', ...owner()], machine);
  });

  it('gains no trust through a copy, while a copy of the original needs no option on a new machine', async () => {
    for (const [source, code] of [
      ['store', 1],
      ['kept', 0],
    ] as const) {
      const [machine, copy] = [elsewhere(`copier of ${source}`), at(`copy of ${source}`)];
      await program.runAndParseJson(['init', copy, '--copy-keys-from', at(source)], machine);
      await program.runAndParseJson(['copy', '--from', at(source), '--to', copy], machine);
      const words = [
        'restore',
        'latest',
        '--store',
        copy,
        '--key-file',
        at('me.key'),
        '--output',
        `${copy}.db`,
      ];
      expect(await program.run(words, machine)).toMatchObject({ code });
    }
  });

  it('cannot be detected on a new machine with an identity file that names no store', async () => {
    const silent = at('silent.key');
    writeFileSync(silent, readFileSync(at('me.key'), 'utf8').replace(/^#.*\n/, ''), { mode: 0o600 });
    const words = ['snapshots', '--store', at('store'), '--key-file', silent];
    expect((await program.run(words, elsewhere('newer'))).stderr).toBe('');
  });

  it('is accepted after one confirmation with --store-id, and so is the original', async () => {
    const machine = elsewhere('by turns');
    await program.runAndParseJson(['snapshots', ...owner(), '--store-id', wrong], machine);
    expect((await program.run(restore('right.db'), machine)).code).toBe(0);
    renameSync(at('store'), at('false'));
    renameSync(at('kept'), at('store'));
    try {
      expect((await program.run(['check', '--read-data', ...owner()], machine)).code).toBe(1);
      await program.runAndParseJson(['snapshots', ...owner(), '--store-id', right], machine);
      expect((await program.run(['check', '--read-data', ...owner()], machine)).code).toBe(0);
    } finally {
      renameSync(at('store'), at('kept'));
      renameSync(at('false'), at('store'));
    }
    expect((await program.run(restore('again.db'), machine)).stderr).not.toContain('has changed');
  });
});
