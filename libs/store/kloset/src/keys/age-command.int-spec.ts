import { execFileSync, spawn } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, needs, requireAge } from '@etcd-kloset/testing';
import { generateIdentity, readIdentityFile, writeIdentityFile } from './secret-file.ts';
import { type KeyFileFor, keyFileName, decryptMasterKeys, encryptMasterKeys } from './key-file.ts';
import { createMasterBundle, encodeMasterBundle } from './master-bundle.ts';

/** `script` provides the terminal that `age` needs to ask for a passphrase. */
const withTerminal = needs({ program: 'script' }).it;

const bundle = createMasterBundle();
const plain = Buffer.from(encodeMasterBundle(bundle)).toString();

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-age-'));
});
afterEach(() => rm(folder, { recursive: true }));

const at = (name: string): string => path.join(folder, name);
const writeKeyFile = async (keyFor: KeyFileFor): Promise<string> => {
  const bytes = await encryptMasterKeys(bundle, keyFor);
  const file = at(keyFileName('mine', bytes));
  await writeFile(file, bytes);
  return file;
};

/** Runs `age` on a terminal and answers each passphrase prompt. */
const onTerminal = async (command: string, answers: string[]): Promise<void> => {
  const child = spawn('script', ['-qec', command, '/dev/null'], {
    stdio: ['pipe', 'pipe', 'inherit'],
    timeout: 110_000,
  });
  const left = [...answers];
  let heard = '';
  child.stdout.on('data', (chunk: Buffer) => {
    heard += chunk.toString();
    if (!/passphrase[^:]*: ?$/i.test(heard)) return;
    heard = '';
    const answer = left.shift();
    if (answer !== undefined) child.stdin.write(`${answer}\n`);
  });
  const code = await new Promise((resolve) => child.on('close', resolve));
  expect({ code, left, heard }).toMatchObject({ code: 0, left: [] });
};

await describeWith(requireAge(), 'the age command', ({ age, keygen }) => {
  it('decrypts our key file with an identity from age-keygen', async () => {
    execFileSync(keygen, ['-o', at('identity.txt')], { stdio: 'ignore' });
    const recipient = execFileSync(keygen, ['-y', at('identity.txt')], { encoding: 'utf8' }).trim();
    const file = await writeKeyFile({ recipient });
    expect(execFileSync(age, ['-d', '-i', at('identity.txt'), file], { encoding: 'utf8' })).toBe(plain);
  });

  it('decrypts our key file with a hybrid identity from age-keygen', async () => {
    execFileSync(keygen, ['-pq', '-o', at('identity.txt')], { stdio: 'ignore' });
    const recipient = execFileSync(keygen, ['-y', at('identity.txt')], { encoding: 'utf8' }).trim();
    const file = await writeKeyFile({ recipient });
    expect(execFileSync(age, ['-d', '-i', at('identity.txt'), file], { encoding: 'utf8' })).toBe(plain);
  });

  it('accepts our identity file and encrypts a key file that we can decrypt', async () => {
    const generated = await generateIdentity('x25519');
    await writeIdentityFile(at('identity.txt'), generated);
    expect(execFileSync(keygen, ['-y', at('identity.txt')], { encoding: 'utf8' }).trim()).toBe(
      generated.recipient,
    );
    const bytes = execFileSync(age, ['-r', generated.recipient], { input: plain });
    const { identities } = await readIdentityFile(at('identity.txt'));
    const file = { name: keyFileName('theirs', bytes), bytes };
    expect(await decryptMasterKeys(file, { identities, passphrases: [] })).toEqual(bundle);
  });

  it('accepts our hybrid identity file and encrypts a key file that we can decrypt', async () => {
    const generated = await generateIdentity();
    await writeIdentityFile(at('identity.txt'), generated);
    expect(execFileSync(keygen, ['-y', at('identity.txt')], { encoding: 'utf8' }).trim()).toBe(
      generated.recipient,
    );
    const bytes = execFileSync(age, ['-r', generated.recipient], { input: plain });
    const file = { name: keyFileName('theirs', bytes), bytes };
    const opened = await decryptMasterKeys(file, { identities: [generated.identity], passphrases: [] });
    expect(opened).toEqual(bundle);
  });

  it('writes an identity file that we can read', async () => {
    execFileSync(keygen, ['-o', at('identity.txt')], { stdio: 'ignore' });
    const { identities, warnings } = await readIdentityFile(at('identity.txt'));
    expect(identities).toHaveLength(1);
    expect(warnings).toEqual([]);
  });

  withTerminal('decrypts our key file with its passphrase', async () => {
    const file = await writeKeyFile({ passphrase: 'correct horse', workFactor: 10 });
    await onTerminal(`${age} -d -o ${at('plain.json')} ${file}`, ['correct horse']);
    expect(await readFile(at('plain.json'), 'utf8')).toBe(plain);
  });

  withTerminal('encrypts a key file with a passphrase that we can decrypt', async () => {
    await writeFile(at('plain.json'), plain);
    const words = 'correct horse battery';
    await onTerminal(`${age} -p -o ${at('theirs.age')} ${at('plain.json')}`, [words, words]);
    const bytes = await readFile(at('theirs.age'));
    const file = { name: keyFileName('theirs', bytes), bytes };
    expect(await decryptMasterKeys(file, { identities: [], passphrases: [words] })).toEqual(bundle);
  });
});
