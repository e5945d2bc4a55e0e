import { execFileSync } from 'node:child_process';
import { appendFile, chmod, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { needs } from '@etcd-kloset/testing';
import { requireValidRecipient, isPostQuantum } from './age.ts';
import { generateIdentity, readIdentityFile, readPassphraseFile, writeIdentityFile } from './secret-file.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-secret-'));
});
afterEach(() => rm(folder, { recursive: true }));

const fileWith = async (content: string | Uint8Array, mode = 0o600): Promise<string> => {
  const file = path.join(folder, 'secret');
  await writeFile(file, content, { mode });
  return file;
};

describe('a passphrase file', () => {
  it.each([
    ['a line', 'correct horse\n', 'correct horse'],
    ['a line without a line ending', 'correct horse', 'correct horse'],
    ['a Windows line ending', 'correct horse\r\n', 'correct horse'],
    ['surrounding spaces', ' correct horse \n', ' correct horse '],
    ['more lines', 'correct\nhorse\n', 'correct'],
    ['non-ASCII letters', 'Pferd für 馬\n', 'Pferd für 馬'],
    ['letters as macOS stores them', 'Pferd fu\u0308r\n', 'Pferd fu\u0308r'],
    ['UTF-16 as PowerShell writes it', Buffer.from('\ufeffPferd für\r\n', 'utf16le'), 'Pferd für'],
    [
      'UTF-16 without a byte-order mark, read as raw bytes for compatibility',
      Buffer.from('a\0b\0'),
      'a\0b\0',
    ],
  ])('gives the first line: %s', async (_what, content, passphrase) => {
    expect(await readPassphraseFile(await fileWith(content))).toEqual({ passphrase, warnings: [] });
  });

  // Each passphrase is the one that release 0.7.0 derived from the file, so it must never change.
  it.each([
    ['UTF-8 with a byte-order mark', 'efbbbf66c3bc720a', '66c3bc72'],
    ['two byte-order marks', 'efbbbfefbbbf61', 'efbbbf61'],
    ['a replacement character', '61efbfbd62', '61efbfbd62'],
    ['little-endian UTF-16', 'fffe6600fc003dd834dc0d000a00', '66c3bcf09f90b4'],
    ['big-endian UTF-16', 'feff006600fcd83ddc34000a', '66c3bcf09f90b4'],
    ['UTF-16 with two byte-order marks', 'fffefffe6100', 'efbbbf61'],
    ['big-endian UTF-16 without a byte-order mark', '00610062000a', '0061006200'],
    ['UTF-32', 'fffe000061000000', '006100'],
  ])('gives the same bytes in every release: %s', async (_what, content, expected) => {
    const { passphrase } = await readPassphraseFile(await fileWith(Buffer.from(content, 'hex')));
    expect(Buffer.from(passphrase).toString('hex')).toBe(expected);
  });

  it.each([
    ['Latin-1', '66fc72'],
    ['a truncated UTF-8 character', '66c3'],
    ['half a surrogate pair in UTF-16', 'fffe66003dd8'],
    ['an odd number of bytes in UTF-16', 'fffe660072'],
  ])('is rejected by name if replacing its invalid bytes would lose them: %s', async (_what, content) => {
    const file = await fileWith(Buffer.from(content, 'hex'));
    await expect(readPassphraseFile(file)).rejects.toThrow(`${file} cannot be used: it is not UTF-8 text`);
  });

  it.each([
    ['empty', ''],
    ['without a first line', '\nsecond'],
    ['far too large', 'x'.repeat(2 << 20)],
  ])('is rejected if it is %s', async (_what, content) => {
    const reading = readPassphraseFile(await fileWith(content));
    await expect(reading).rejects.toMatchObject({ code: 'key.unreadable' });
  });

  it('causes a warning if other users can read it', async () => {
    const { passphrase, warnings } = await readPassphraseFile(await fileWith('open\n', 0o644));
    expect(passphrase).toBe('open');
    expect(warnings).toEqual([expect.stringMatching(/0644.*chmod 600/)]);
  });

  needs('root').it("gives no warning when root shares it with the reader's group only", async () => {
    const file = await fileWith('shared\n', 0o440);
    const user = jest.spyOn(process, 'geteuid').mockReturnValue(65532);
    try {
      expect((await readPassphraseFile(file)).warnings).toEqual([]);
      await chmod(file, 0o444);
      expect((await readPassphraseFile(file)).warnings).toHaveLength(1);
    } finally {
      user.mockRestore();
    }
  });

  it('can be a pipe', async () => {
    const pipe = path.join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const reading = readPassphraseFile(pipe);
    await writeFile(pipe, 'from a pipe\n');
    expect(await reading).toEqual({ passphrase: 'from a pipe', warnings: [] });
  });
});

describe('an identity file', () => {
  it('is written in the format of age-keygen with mode 0600, and never overwrites a file', async () => {
    const file = path.join(folder, 'me.txt');
    const generated = await generateIdentity();
    await writeIdentityFile(file, generated, new Date('2026-01-02T03:04:05.678Z'));
    expect(await readFile(file, 'utf8')).toBe(
      `# created: 2026-01-02T03:04:05Z\n# public key: ${generated.recipient}\n${generated.identity}\n`,
    );
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect(await readIdentityFile(file)).toEqual({ identities: [generated.identity], warnings: [] });
    const madeFor = path.join(folder, 'made-for');
    const store = '0123456789abcdef'.repeat(2);
    await writeIdentityFile(madeFor, { ...generated, store });
    await appendFile(madeFor, `# store ${store.toUpperCase()}, on tape\n`);
    expect(await readIdentityFile(madeFor)).toMatchObject({
      identities: [generated.identity],
      stores: [store, store],
    });
    const again = writeIdentityFile(file, await generateIdentity());
    await expect(again).rejects.toMatchObject({ code: 'key.file-exists' });
    expect((await readIdentityFile(file)).identities).toEqual([generated.identity]);
  });

  it('may be UTF-16 or have CR line endings', async () => {
    const { identity } = await generateIdentity('x25519');
    const text = `# mine\r\n${identity}\r\n`;
    for (const saved of [Buffer.from(`\ufeff${text}`, 'utf16le'), text.replaceAll('\n', '')])
      expect((await readIdentityFile(await fileWith(saved))).identities).toEqual([identity]);
  });

  it('yields all of its identities, ignoring comments and empty lines', async () => {
    const [hybrid, classic] = [await generateIdentity(), await generateIdentity('x25519')];
    const file = await fileWith(`# old\r\n${classic.identity}\r\n\n  # new\n${hybrid.identity}`);
    expect((await readIdentityFile(file)).identities).toEqual([classic.identity, hybrid.identity]);
  });

  it.each([
    ['nothing but comments', '# nothing\n', /no identity in it/],
    ['an encrypted file', 'age-encryption.org/v1\n-> scrypt', /itself encrypted/],
    [
      'an encrypted file with binary data',
      Buffer.from('age-encryption.org/v1\n--- \xff\xfe', 'latin1'),
      /age -d/,
    ],
    ['an armored encrypted file', '-----BEGIN AGE ENCRYPTED FILE-----\n', /itself encrypted/],
    ['an SSH key', '-----BEGIN OPENSSH PRIVATE KEY-----\n', /SSH/],
    ['a plugin’s identity', 'AGE-PLUGIN-YUBIKEY-1QQQ\n', /plugin/],
    ['a recipient', 'age1qqq\n', /public half/],
    ['a writer key', 'ETCD-KLOSET-WRITER-KEY-1:AAAA\n', /writer/],
    ['a passphrase', '# mine\nhunter2\n', /line 2/],
  ])('is rejected with a reason if it is %s', async (_what, content, reason) => {
    const reading = readIdentityFile(await fileWith(content));
    await expect(reading).rejects.toMatchObject({
      code: 'key.unreadable',
      message: expect.stringMatching(reason) as string,
    });
    await expect(reading).rejects.not.toMatchObject({
      message: expect.stringContaining('hunter2') as string,
    });
  });
});

describe('a recipient', () => {
  it('is post-quantum or classic', async () => {
    const [hybrid, classic] = [await generateIdentity(), await generateIdentity('x25519')];
    expect(isPostQuantum(hybrid.recipient)).toBe(true);
    expect(isPostQuantum(classic.recipient)).toBe(false);
    await expect(requireValidRecipient(hybrid.recipient)).resolves.toBeUndefined();
    await expect(requireValidRecipient(classic.recipient)).resolves.toBeUndefined();
  });

  it('is rejected if it is mistyped, truncated or of an unsupported type', async () => {
    const { recipient, identity } = await generateIdentity('x25519');
    const mistyped = recipient.slice(0, -1) + (recipient.endsWith('q') ? 'p' : 'q');
    for (const wrong of [
      mistyped,
      recipient.slice(0, -1),
      (await generateIdentity()).recipient.slice(0, -3),
      'age1yubikey1qqqqqq',
      'age1tag1qqqqqq',
      'ssh-ed25519 AAAA',
      '',
      'age1'.padEnd(5000, 'q'),
      identity,
    ]) {
      await expect(requireValidRecipient(wrong)).rejects.toMatchObject({ code: 'key.bad-recipient' });
    }
    await expect(requireValidRecipient(identity)).rejects.not.toMatchObject({
      message: expect.stringContaining(identity) as string,
    });
  });
});
