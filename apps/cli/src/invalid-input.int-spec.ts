import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buildProgram, type Program } from './testing/program.ts';

/**
 * Invalid usage exits with 2, and failures with 1. Both explain the problem in a sentence and leave no files
 * behind.
 */
describe('invalid input', () => {
  let program: Program;
  let folder: string;
  let before: string[];

  beforeAll(async () => {
    program = await buildProgram();
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-wrong-'));
    const at = (name: string): string => path.join(folder, name);
    await program.runAndParseJson(['init', at('s'), '--generate-identity', at('me.key')]);
    await program.runAndParseJson(['init', at('other'), '--generate-identity', at('other.key')]);
    const owner = ['--store', at('s'), '--key-file', at('me.key')];
    await program.runAndParseJson(['keys', 'writer', ...owner, '--output', at('w.key')]);
    await program.runAndParseJson([
      'keys',
      'writer',
      ...owner,
      '--cluster',
      'prod',
      '--output',
      at('prod.key'),
    ]);
    await program.runAndParseJson(['keys', 'maintenance', ...owner, '--output', at('k.key')]);
    writeFileSync(at('passphrase'), 'wrong\n', { mode: 0o600 });
    writeFileSync(at('file'), 'x'.repeat(512 + 32));
    writeFileSync(at('later'), 'x');
    utimesSync(at('later'), new Date(), new Date(Date.now() + 3_600_000));
    mkdirSync(at('full/d'), { recursive: true });
    mkdirSync(at('some'));
    before = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  });

  afterAll(() => {
    expect(readdirSync(folder, { recursive: true, encoding: 'utf8' })).toEqual(before);
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  const backup = 'backup --store s --cluster c --key-file w.key';
  const imported = 'import file --store s --cluster c --key-file w.key';
  const restore = 'restore latest --store s --key-file me.key';

  it.each([
    ['', 2, 'Usage: etcd-kloset COMMAND'],
    ['frobnicate', 2, "unknown command 'frobnicate'"],
    ['bakcup', 2, 'did you mean backup?'],
    ['keys', 2, 'Usage: etcd-kloset keys'],
    ['keys frobnicate', 2, "unknown command 'frobnicate'"],
    ['backup --frobnicate', 2, "unknown option '--frobnicate'\nSee `etcd-kloset backup --help`"],
    ['keys add --frobnicate', 2, 'See `etcd-kloset keys add --help`'],
    ['backup --store', 2, "option '--store <STORE>' argument missing"],
    ['snapshots extra --store s', 2, 'too many arguments'],
    ['import --store s', 2, "missing required argument 'FILE'"],
    [
      'services api-key --name a --role root',
      2,
      '--role root is not one of: viewer, requester, reader, operator, admin, join',
    ],
    ['services api-key --name a/b --role viewer', 2, '--name a/b is not a valid name: use up to 64 letters'],
    ['services api-key --role viewer', 2, '--name is missing'],
    ['completion tcsh', 2, 'no completion for "tcsh"'],

    ['init', 2, 'The location of the new store is missing'],
    ['init new', 2, 'A store needs an owner'],
    ['init new --recipient age1xyz', 2, 'recipient cannot be used'],
    ['init new --recipient bad_LABEL!=age1xyz', 2, 'recipient cannot be used'],
    ['init new --generate-identity me.key', 1, 'exists already and is not overwritten'],
    ['init new --generate-identity a --generate-identity ./a', 2, 'names the same file twice'],
    [
      'init new --passphrase-file nothing',
      1,
      'passphrase file cannot be read: there is no file of that name',
    ],
    ['init new --generate-identity nodir/new.key', 1, 'nodir/new.key cannot be created'],
    ['init new --store other --generate-identity new.key', 2, 'is given twice'],
    ['init s --generate-identity new.key', 1, 'there is a store in'],
    ['init ftp://host/x --generate-identity new.key', 2, 'unsupported scheme ftp:'],

    ['snapshots', 2, '--store is missing'],
    ['snapshots --store s', 2, 'No key was given'],
    ['snapshots --store nothing --key-file w.key', 1, 'does not exist'],
    ['snapshots --store full --key-file w.key', 1, 'is not a store'],
    ['snapshots --store other --key-file w.key', 1, 'belongs to store'],
    ['snapshots --store other --key-file me.key', 1, 'does not open with the identity'],
    ['snapshots --store s --passphrase-file passphrase', 1, 'give one with --key-file'],
    ['snapshots --store s --key-file prod.key --cluster c', 1, 'valid only for the cluster "prod"'],
    ['snapshots --store s --key-file w.key --label x', 2, '--label x is not KEY=VALUE'],

    ['backup --store s --key-file w.key', 2, '--cluster is missing'],
    ['backup --store s --cluster c --key-file k.key', 1, 'maintenance key was given, which cannot back up'],
    ['prune --store s --key-file w.key', 1, 'writer key was given, which cannot forget or prune'],
    ['show latest --store s --key-file w.key', 1, 'there is no snapshot in'],
    ['snapshots --store s --key-file w.key --key-file prod.key', 2, 'Two writer keys are given'],
    ['snapshots --store s --key-file passphrase', 1, 'is neither an identity nor a comment'],
    ['snapshots --store s --key-file nothing', 1, 'key file nothing cannot be read'],
    [
      'keys add --store s --key-file w.key --recipient age1x',
      1,
      "writer key was given, which cannot decrypt backups: this needs the owner's",
    ],
    [
      'copy --from s --to other --key-file me.key --to-key-file k.key',
      2,
      'k.key is a maintenance key, which cannot back up',
    ],
    [`${backup} --proof some`, 2, '--proof some is not one of: all, source, none'],
    [`${backup} --proof none --require-proof`, 2, 'exclude each other'],
    [`${backup} --endpoints 127.0.0.1`, 2, 'names no port'],
    [`${backup} --endpoints http://u:p@127.0.0.1:2379`, 2, 'contains a user name or password'],
    [`${backup} --cert x`, 2, '--cert is given without --key'],
    [`${backup} --user root`, 2, 'There is no password'],
    [`${backup} --dial-timeout soon`, 2, 'is not a duration'],
    [`${backup} --attach nothing`, 1, 'nothing cannot be read'],
    [`${backup} --endpoints 127.0.0.1:1`, 1, 'refuses connections'],
    [`${backup} --endpoints 127.0.0.1:1 --cacert nothing`, 1, 'nothing cannot be read'],

    ['import nothing --store s --cluster c --key-file w.key', 1, 'nothing cannot be opened'],
    ['import full --store s --cluster c --key-file w.key', 1, 'there is no file in the folder full'],
    ['import later --store s --cluster c --key-file w.key', 2, 'is in the future'],
    [imported, 1, 'file is not an etcd database: it does not start with a bbolt header'],
    [`${imported} --time 20260501`, 2, '--time 20260501 is not a time'],
    ['import some --store s --cluster c --key-file w.key --time 2026-05-01', 2, 'some is a folder'],
    [`${imported} --time tomorrow`, 2, '--time tomorrow is not a time'],
    [`${imported} --time 2026-02-30`, 2, 'is not a time that exists'],
    [`${imported} --time 9999-01-01`, 2, 'is in the future'],

    ['restore latest --store s --key-file me.key', 2, 'The restore target is missing'],
    [`${restore} --output x --data-dir y`, 2, 'exclude each other'],
    [`${restore} --output -`, 2, '--output - is not standard output'],
    [`${restore} --output x --name m1`, 2, '--name applies only to a data directory'],
    [`${restore} --data-dir x --bump-revision -1`, 2, '--bump-revision'],
    [`${restore} --data-dir x --bump-revision 5 --no-mark-compacted`, 2, 'requires both together'],
    [`${restore} --data-dir x --initial-cluster m1`, 2, 'is not NAME=URL'],
    [
      `${restore} --data-dir x --initial-cluster m1=http://a:1,m2=http://b:1`,
      2,
      'use --name to say which one',
    ],
    [`${restore} --output x`, 1, 'there is no snapshot in'],
    ['restore latest --store s --output x', 2, 'No key was given'],
    ['restore latest --store s --output x --key-file w.key', 1, "this needs the owner's key"],

    ['check', 2, '--store is missing'],
    ['check --store s --save-report', 2, '--save-report needs a key'],
    ['check --store s --read-data', 2, 'No key was given'],
    ['check --store s --read-data --key-file w.key', 1, "this needs the owner's key"],
    ['check --store nothing', 1, 'does not exist'],
    ['status --store s --key-file w.key --max-age 2', 2, '--max-age 2 is not a duration'],
    ['status --store s --key-file w.key', 1, 'There is no backup of any cluster'],

    ['keys add --store s --key-file me.key', 2, 'No new owner is given'],
    ['keys add --store s --new-passphrase-file passphrase', 2, 'No key was given'],
    ['keys add --store s --key-file other.key --new-passphrase-file passphrase', 1, 'does not open'],
    ['keys remove nobody --store s', 1, 'No key file of the store begins with "nobody"'],
    ['keys remove me --store s', 1, 'the last key file'],
    ['keys writer --store s --key-file me.key', 2, '--output is missing'],
    ['keys writer --store s --key-file me.key --output w.key', 1, 'exists already and is not overwritten'],
  ])('%j exits with %d and prints %j', async (line, code, sentence) => {
    const words = line.split(' ').filter((word) => word !== '');
    const ended = await program.run(words, { cwd: folder });
    expect(ended).toMatchObject({ code, stdout: '', stderr: expect.stringContaining(sentence) as string });
    expect(ended.stderr).not.toContain('unexpected error');
    // Node prints its version after a crash, which could follow the expected message.
    expect(ended.stderr).not.toContain(`Node.js ${process.version}`);
  });

  it('is reported as JSON on standard error with --json', async () => {
    for (const words of [
      ['snapshots', '--store', 's', '--json'],
      ['frobnicate', '--json'],
    ]) {
      const ended = await program.run(words, { cwd: folder });
      expect(ended).toMatchObject({ code: 2, stdout: '' });
      expect(JSON.parse(ended.stderr)).toEqual({
        error: {
          code: 'usage',
          message: expect.any(String) as string,
          advice: expect.any(String) as string,
        },
      });
    }
  });

  it('is never echoed if it may be a secret given instead of a file name', async () => {
    const phrase = 'correct horse battery staple';
    const identity = `AGE-SECRET-KEY-1${'Q'.repeat(58)}`;
    for (const [option, secret] of [
      ['--passphrase-file', phrase],
      ['--passphrase-file', '/battery/staple'],
      ['--key-file', identity],
      ['--key-file', identity],
    ] as const) {
      for (const json of [[], ['--json']]) {
        const ended = await program.run(['snapshots', '--store', 's', option, secret, ...json], {
          cwd: folder,
        });
        expect(ended).toMatchObject({
          code: 1,
          stderr: expect.stringContaining('Give the name of a file') as string,
        });
        expect(ended.stderr).not.toContain(secret);
      }
    }
    const missing = ['snapshots', '--store', 's', '--passphrase-file', `${folder}/passphrase.txt`];
    expect((await program.run(missing, { cwd: folder })).stderr).toContain(`${folder}/passphrase.txt`);
  });

  it('in the environment is reported with the name of the variable', async () => {
    const env = { ETCD_KLOSET_STORE: 's', ETCD_KLOSET_WRITER_KEY_FILE: 'w.key', ETCD_KLOSET_MAX_AGE: 'x' };
    const ended = await program.run(['status'], { cwd: folder, env });
    expect(ended).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('ETCD_KLOSET_MAX_AGE x is not') as string,
    });
  });
});
