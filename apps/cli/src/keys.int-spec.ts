import crypto, { type ScryptOptions } from 'node:crypto';
import {
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildProgram, type Program } from './testing/program.ts';

interface MadeKeyFile {
  readonly name: string;
  readonly label: string;
  readonly recipient: string | null;
  readonly postQuantum: boolean;
}

/**
 * Lowers the scrypt cost for these tests. A real passphrase deliberately takes a second and 256 MB each time.
 */
function cheapPassphrases(): void {
  const { scrypt } = crypto;
  type Done = (error: Error | null, key: Buffer) => void;
  const cheap = (...[password, salt, length, options, done]: [string, Buffer, number, ScryptOptions, Done]) =>
    scrypt(password, salt, length, { ...options, cost: 2 }, done);
  beforeAll(() => {
    Object.assign(crypto, { scrypt: cheap });
    syncBuiltinESMExports();
  });
  afterAll(() => {
    Object.assign(crypto, { scrypt });
    syncBuiltinESMExports();
  });
}

describe('the keys of a store', () => {
  cheapPassphrases();
  let program: Program;
  let folder: string;
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    program = await buildProgram();
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-keys-'));
    writeFileSync(at('safe'), 'correct horse battery staple\n', { mode: 0o600 });
    await program.runAndParseJson([
      'init',
      at('first'),
      '--generate-identity',
      at('alice.key'),
      '--passphrase-file',
      at('safe'),
    ]);
  });

  afterAll(() => {
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  it('can be generated before the store exists, and never replace a file', async () => {
    await program.runAndParseJson(['keys', 'generate', '--output', at('early.key')]);
    expect(statSync(at('early.key')).mode & 0o777).toBe(0o600);
    await program.runAndParseJson([
      'init',
      at('early'),
      '--recipient',
      readFileSync(at('early.key.pub'), 'utf8'),
    ]);
    await program.runAndParseJson([
      'keys',
      'writer',
      '--store',
      at('early'),
      '--key-file',
      at('early.key'),
      '-o',
      at('early.writer'),
    ]);
    rmSync(at('early.key'));
    await expect(program.runAndParseJson(['keys', 'generate', '--output', at('early.key')])).rejects.toThrow(
      'key.file-exists',
    );
    expect(readdirSync(folder)).not.toContain('early.key');
  });

  const store = (): string[] => ['--store', at('first')];
  const names = async (): Promise<string[]> =>
    (await program.runAndParseJson<MadeKeyFile[]>(['keys', 'list', ...store()])).map(({ label }) => label);

  it('are created for each given owner, and the identity file is private', async () => {
    expect(await names()).toEqual(['alice', 'safe']);
    const bySafe = readdirSync(at('first/keys')).find((name) => name.startsWith('safe-'))!;
    expect(readFileSync(at(`first/keys/${bySafe}`), 'latin1')).toMatch(/^age.*\n-> scrypt \S+ 18\n/);
    expect(statSync(at('alice.key')).mode & 0o777).toBe(0o600);
    expect(readFileSync(at('alice.key'), 'utf8')).toMatch(
      /^# created: .*\n# public key: age1pq1.*\nAGE-SECRET-KEY-PQ-1/,
    );
    for (const key of [
      ['--key-file', at('alice.key')],
      ['--passphrase-file', at('safe')],
    ]) {
      await expect(program.runAndParseJson(['snapshots', ...store(), ...key])).resolves.toEqual([]);
    }
  });

  it('come with advice on what to keep safe, and a warning for a classic key', async () => {
    const recipient = /age1pq1\S+/.exec(readFileSync(at('alice.key'), 'utf8'))![0];
    const made = await program.run([
      ...['init', at('second'), '--generate-identity', at('classic.key'), '--classic'],
      ...['--recipient', `alice=${recipient}`, '--recipient', recipient],
    ]);
    expect(made.code).toBe(0);
    expect(made.stdout).toMatch(/Keep these safe[\s\S]*the identity file .*classic\.key/);
    expect(made.stderr).toMatch(/warning: the key of classic is classic \(X25519\)/);
    const [, id] = /\n  id +(\S+)/.exec(made.stdout)!;
    const words = ['keys', 'add', '--store', at('second'), '--key-file', at('classic.key')];
    const added = await program.run([...words, '--new-passphrase-file', at('safe')]);
    expect(added.stdout).toContain(` With --store-id ${id!}, any other store is rejected.`);
    const others = ['--recipient', `alice=${recipient}`, '--recipient', recipient];
    await program.runAndParseJson(['keys', 'remove', 'safe', ...words.slice(2), ...others]);
    const listed = await program.runAndParseJson<MadeKeyFile[]>(['keys', 'list', '--store', at('second')]);
    expect(listed.map(({ label, postQuantum }) => [label, postQuantum])).toEqual([
      ['alice', true],
      ['classic', false],
      ['epoch-2', true],
      [`recipient-${recipient.slice(-6)}`, true],
    ]);
  });

  it('can be added and removed with an owner key, except the last one', async () => {
    const [added] = await program.runAndParseJson<MadeKeyFile[]>([
      ...['keys', 'add', ...store(), '--key-file', at('alice.key'), '--generate-identity', at('bob.key')],
    ]);
    expect(added).toMatchObject({ label: 'bob', postQuantum: true });
    await expect(
      program.runAndParseJson(['snapshots', ...store(), '--key-file', at('bob.key')]),
    ).resolves.toEqual([]);
    const bob = ['--key-file', at('bob.key')];
    const ofAlice = await program.run([
      ...['keys', 'remove', 'alice', ...store()],
      ...['--key-file', at('alice.key')],
    ]);
    expect(ofAlice).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/no other key file is known[\s\S]*of a remaining owner/) as string,
    });
    const remove = ['keys', 'remove', 'alice', ...store(), ...bob];
    expect(await program.run(remove)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('again with: --new-passphrase-file FILE_OF_safe') as string,
    });
    expect(await program.run([...remove, '--new-passphrase-file', at('safe')])).toMatchObject({ code: 0 });
    const gone = await program.run(['snapshots', ...store(), '--key-file', at('alice.key')]);
    expect(gone).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('opens with the identity') as string,
    });
    expect(await program.run(['keys', 'remove', 'safe', ...store()])).toMatchObject({ code: 2 });
    await program.runAndParseJson(['keys', 'remove', 'safe', ...store(), ...bob]);
    expect(await program.run(['keys', 'remove', 'bob', ...store(), ...bob])).toMatchObject({ code: 1 });
    expect(await names()).toEqual(['bob', 'epoch-2', 'epoch-3']);
  });

  it('are not rotated when a damaged file is removed whose owner was added again', async () => {
    const owner = ['--store', at('damaged'), '--key-file', at('fay.key')];
    const safe = ['--passphrase-file', at('safe')];
    await program.runAndParseJson(['init', at('damaged'), '--generate-identity', at('fay.key'), ...safe]);
    const damaged = readdirSync(at('damaged/keys')).find((name) => name.startsWith('safe-'))!;
    rmSync(at(`damaged/keys/${damaged}`));
    writeFileSync(at(`damaged/keys/${damaged}`), 'damaged');
    await program.runAndParseJson(['keys', 'add', ...owner, '--new-passphrase-file', at('safe')]);
    expect(await program.runAndParseJson(['keys', 'remove', damaged, ...owner])).toMatchObject({
      epoch: null,
    });
  });

  it('do not count as a remaining owner if they belong to another store', async () => {
    await program.runAndParseJson(['init', at('sixth'), '--generate-identity', at('dan.key')]);
    await program.runAndParseJson(['init', at('dead'), '--generate-identity', at('eve.key')]);
    const [left] = readdirSync(at('dead/keys'));
    copyFileSync(at(`dead/keys/${left!}`), at(`sixth/keys/${left!}`));
    const keys = ['--key-file', at('dan.key'), '--key-file', at('eve.key')];
    const ended = await program.run(['keys', 'remove', 'dan', '--store', at('sixth'), ...keys]);
    expect(ended).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('holds the keys of store') as string,
    });
    await program.runAndParseJson(['keys', 'remove', 'eve', '--store', at('sixth'), ...keys]);
  });

  it('come from the environment only if the command line names no owner', async () => {
    const words = ['init', at('third'), '--generate-identity', at('third.key')];
    await program.runAndParseJson(words, { env: { ETCD_KLOSET_PASSPHRASE_FILE: at('safe') } });
    const listed = await program.runAndParseJson<MadeKeyFile[]>(['keys', 'list', '--store', at('third')]);
    expect(listed.map(({ label }) => label)).toEqual(['third']);
    await program.runAndParseJson(['init', at('fourth')], {
      env: { ETCD_KLOSET_PASSPHRASE_FILE: at('safe') },
    });
  });

  it('are reported if they were written but creating the store failed', async () => {
    symlinkSync('.', at('link'));
    const words = [
      'init',
      at('fifth'),
      '--generate-identity',
      at('one.key'),
      '--generate-identity',
      // The same file through a symlink, which is detected only after it has been written.
      at('link/one.key'),
    ];
    const ended = await program.run(words);
    expect(ended).toMatchObject({ code: 1, stdout: '' });
    expect(ended.stderr).toContain(`creating the store failed, but ${at('one.key')} was already written`);
    expect(await program.run(['keys', 'list', '--store', at('fifth')])).toMatchObject({ code: 1 });
  });

  it('for writing and maintenance are private files, and never overwritten', async () => {
    const owner = [...store(), '--key-file', at('bob.key')];
    for (const role of ['writer', 'maintenance']) {
      await program.runAndParseJson(['keys', role, ...owner, '--output', at(role)]);
      expect(statSync(at(role)).mode & 0o777).toBe(0o600);
      const text = readFileSync(at(role), 'utf8');
      expect(await program.run(['keys', role, ...owner, '--output', at(role)])).toMatchObject({ code: 1 });
      expect(readFileSync(at(role), 'utf8')).toBe(text);
      await expect(
        program.runAndParseJson(['snapshots', ...store(), '--key-file', at(role)]),
      ).resolves.toEqual([]);
    }
  });

  it('for maintenance are created by `keys maintenance`', async () => {
    const file = at('for-prune.key');
    const owner = [...store(), '--key-file', at('bob.key')];
    expect(await program.runAndParseJson(['keys', 'maintenance', ...owner, '--output', file])).toMatchObject({
      role: 'keeper',
    });
    expect(await program.run(['prune', ...store(), '--key-file', file])).toMatchObject({ code: 0 });
  });

  it('cause a warning if other users can read them', async () => {
    writeFileSync(at('open'), readFileSync(at('writer')), { mode: 0o644 });
    const ended = await program.run(['snapshots', ...store(), '--key-file', at('open')]);
    expect(ended).toMatchObject({ code: 0, stderr: expect.stringContaining('chmod 600') as string });
  });

  describe('after a rotation,', () => {
    const keyFor = (name: string): string[] => ['--key-file', at(`${name}.key`)];
    const rotated = (): string[] => ['--store', at('rotated')];
    const file = (name: string): string => at(`of-${name}`);
    const readPublicKey = (name: string): string =>
      /age1pq1\S+/.exec(readFileSync(at(`${name}.key`), 'utf8'))![0];
    const rotate = (...words: string[]) => program.run(['keys', 'rotate', ...rotated(), ...words, '--json']);
    const listKeys = async (...words: string[]): Promise<string> =>
      (await program.run(['keys', 'list', ...rotated(), ...words])).stdout;

    beforeAll(async () => {
      const people = ['ann', 'ben', 'cat'].flatMap((name) => ['--generate-identity', at(`${name}.key`)]);
      await program.runAndParseJson(['init', at('rotated'), ...people, '--passphrase-file', at('safe')]);
      for (const role of ['writer', 'maintenance'])
        await program.runAndParseJson([
          'keys',
          role,
          ...rotated(),
          ...keyFor('ann'),
          '-o',
          file(`${role}-1`),
        ]);
    });

    it('every owner has access to the new epoch, and old writer keys are listed as replaced', async () => {
      expect(await rotate(...keyFor('ann'), '--overlap', '2h')).toMatchObject({ code: 0 });
      await program.runAndParseJson([
        'keys',
        'writer',
        ...rotated(),
        ...keyFor('cat'),
        '-o',
        file('writer-2'),
      ]);
      const listed = await listKeys('--credential', file('writer-1'), '--credential', file('writer-2'));
      expect(listed).toMatch(/epoch-2-\S+ +the key of any remaining owner +intact, from 20/);
      expect(listed).toMatch(/writer-1 +writer key, epoch 1, created 20.* REPLACED/);
      expect(listed).toMatch(/writer-2 +writer key, epoch 2, created 20.* newest/);
      const pruning = ['prune', ...rotated(), '--key-file'];
      const late = await program.run([...pruning, file('maintenance-1')]);
      expect(late).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('maintenance key is valid until') as string,
      });
      const removing = await program.run(['keys', 'remove', 'epoch-2', ...rotated(), ...keyFor('ann')]);
      expect(removing).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('does not belong to an owner') as string,
      });
    });

    it('an expired maintenance key deletes nothing, and the error says why', async () => {
      expect(await rotate(...keyFor('ann'))).toMatchObject({ code: 0 });
      for (const words of [['forget', '--keep-last', '1'], ['prune']]) {
        const refused = await program.run([...words, ...rotated(), '--key-file', file('maintenance-1')]);
        expect([refused.code, refused.stderr]).toEqual([
          1,
          expect.stringMatching(
            /keys of this store were rotated[\s\S]*nothing was changed[\s\S]*keys maintenance/,
          ),
        ]);
      }
    });

    it('no owner is revoked by accident, and a revoked owner cannot create keys', async () => {
      const words = ['--revoke', 'cat', ...keyFor('ann')];
      const refused = await rotate(...words);
      expect(refused.code).toBe(1);
      expect(refused.stderr).toMatch(/would lose access as well: ben-\S+, safe-\S+\. Nothing was changed/);
      expect(await rotate(...keyFor('ann'), '--recipient', `ben=${readPublicKey('ben')}`)).toMatchObject({
        code: 2,
      });
      const ben = ['--recipient', `ben=${readPublicKey('ben')}`];
      const done = await rotate(...words, ...ben, '--new-passphrase-file', at('safe'));
      expect(JSON.parse(done.stdout)).toMatchObject({
        epoch: 4,
        shutOut: [expect.stringMatching(/^cat-/) as string],
      });
      for (const key of [keyFor('ann'), keyFor('ben'), ['--passphrase-file', at('safe')]]) {
        const made = await program.runAndParseJson<{ epoch: number }>([
          ...[
            'keys',
            'maintenance',
            ...rotated(),
            ...key,
            '-o',
            file(`keeper-${key[1]!.replaceAll('/', '-')}`),
          ],
        ]);
        expect(made.epoch).toBe(4);
      }
      const shutOut = await program.run([
        'keys',
        'writer',
        ...rotated(),
        ...keyFor('cat'),
        '-o',
        file('cat'),
      ]);
      expect(shutOut.code).toBe(1);
    });
  });
});
