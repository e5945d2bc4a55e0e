import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeWith,
  reserveFreePorts,
  mountSmallDisk,
  needs,
  requireSshd,
  SshServer,
  TcpProxy,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { openStorage } from '../open-storage.ts';
import { type Storage } from '../storage.ts';
import { withRetry } from '../storage-wrappers.ts';
import { openSftp } from './open-sftp.ts';
import { DEFAULT_LIMITS } from './sftp-connection.ts';

const folder = temporaryFolder();

await describeWith(requireSshd(), 'a store on OpenSSH', (program) => {
  let server: SshServer;
  let opened: Storage[] = [];
  const file = (name: string) => path.join(folder, name);

  beforeAll(async () => {
    server = await SshServer.start(program);
    server.makeFolder('place');
  });
  afterEach(async () => {
    for (const storage of opened) await storage.close();
    opened = [];
  });
  afterAll(async () => {
    await server.stop();
  });

  async function open(url: string, create = false): Promise<Storage> {
    const storage = await openStorage(url, { create });
    opened.push(storage);
    return storage;
  }
  /** Builds the store address with these parameters instead of the server's defaults. */
  const address = (
    parameters: Readonly<Record<string, string>>,
    { user = server.user, port = server.port } = {},
  ) => `sftp://${user}@127.0.0.1:${port}${server.home}/place?${new URLSearchParams(parameters).toString()}`;
  const trusting = () => ({ 'known-hosts': server.knownHostsFile });
  const signing = () => ({ identity: server.identityFile });

  async function expectRefusal(url: string, code: string, expectedMessage: string | RegExp): Promise<void> {
    const refused = openStorage(url).then((storage) => {
      opened.push(storage);
    });
    const message: unknown =
      typeof expectedMessage === 'string'
        ? expect.stringContaining(expectedMessage)
        : expect.stringMatching(expectedMessage);
    await expect(refused).rejects.toMatchObject({ code, message });
  }

  function makeEncryptedKey(passphrase: string): string {
    const key = file(`key-${passphrase}`);
    copyFileSync(server.identityFile, key);
    chmodSync(key, 0o600);
    execFileSync('ssh-keygen', ['-q', '-p', '-P', '', '-N', passphrase, '-f', key]);
    return key;
  }

  it('is opened by a key file, with its passphrase if it has one', async () => {
    expect(await (await open(server.url('place'))).put('by-key', Buffer.from('x'))).toBe('created');
    const identity = makeEncryptedKey('secret');
    const passphrase = file('passphrase');
    writeFileSync(passphrase, 'secret\n');
    const at = await open(address({ ...trusting(), identity, 'passphrase-file': passphrase }));
    expect((await at.get('by-key')).toString()).toBe('x');
    expect(at.url).toBe(`sftp://${server.user}@127.0.0.1:${server.port}${server.home}/place`);

    writeFileSync(passphrase, 'another');
    const wrong = address({ ...trusting(), identity, 'passphrase-file': passphrase });
    await expectRefusal(wrong, 'storage.bad-credentials', 'its passphrase is wrong');
    const missing = address({ ...trusting(), identity });
    await expectRefusal(missing, 'storage.bad-credentials', 'its passphrase is missing');
  });

  it("is opened by the agent's key", async () => {
    const socket = file('agent');
    const before = { socket: process.env['SSH_AUTH_SOCK'], home: process.env['HOME'] };
    const agent: ChildProcess = spawn('ssh-agent', ['-D', '-a', socket], { stdio: 'ignore' });
    try {
      const env = { ...process.env, SSH_AUTH_SOCK: socket };
      // ssh-add exits with 2 until the agent is listening.
      while (spawnSync('ssh-add', ['-l'], { env }).status === 2) await sleep(10);
      const key = file('agent-key');
      copyFileSync(server.identityFile, key);
      chmodSync(key, 0o600);
      execFileSync('ssh-add', ['-q', key], { env, stdio: 'ignore' });
      process.env['SSH_AUTH_SOCK'] = socket;
      process.env['HOME'] = folder;
      expect(await (await open(address(trusting()))).stat('nothing')).toBeUndefined();
      // The error mentions an agent that is unavailable.
      process.env['SSH_AUTH_SOCK'] = file('no-agent');
      await expectRefusal(address(trusting()), 'storage.bad-credentials', 'the agent: ');
      // A broken agent does not prevent signing in with a default key.
      mkdirSync(file('.ssh'));
      copyFileSync(server.identityFile, file('.ssh/id_ed25519'));
      expect(await (await open(address(trusting()))).stat('nothing')).toBeUndefined();
      rmSync(file('.ssh'), { recursive: true });
      delete process.env['SSH_AUTH_SOCK'];
      await expectRefusal(address(trusting()), 'storage.bad-credentials', 'No SSH key or password');
    } finally {
      if (before.socket === undefined) delete process.env['SSH_AUTH_SOCK'];
      else process.env['SSH_AUTH_SOCK'] = before.socket;
      process.env['HOME'] = before.home;
      agent.kill();
    }
  });

  describe('with ~/.ssh/config', () => {
    const before = { ...process.env };
    function writeConfig(text: string): void {
      mkdirSync(file('configured/.ssh'), { recursive: true });
      writeFileSync(file('configured/.ssh/config'), text);
    }
    beforeEach(() => {
      process.env['HOME'] = file('configured');
      delete process.env['SSH_AUTH_SOCK'];
    });
    afterEach(() => void Object.assign(process.env, before));

    it('takes the server, user, key and known hosts of an alias, also from an included file', async () => {
      writeConfig(`Include ${file('included')}\nHost nas\n  IdentityFile ~/key-%r\n  HostKeyAlias listed\n`);
      copyFileSync(server.identityFile, file(`configured/key-${server.user}`));
      const key = readFileSync(server.knownHostsFile, 'utf8').replace(/^\S+/, 'listed');
      writeFileSync(file('alias-hosts'), key);
      writeFileSync(
        file('included'),
        `Host n?s\n  hostname 127.0.0.1\n  Port ${server.port}\n  User ${server.user}\n  UserKnownHostsFile ${file('alias-hosts')}\n`,
      );
      const at = await open(`sftp://nas${server.home}/place`);
      expect(await at.stat('nothing')).toBeUndefined();
      expect(at.url).toBe(`sftp://${server.user}@127.0.0.1:${server.port}${server.home}/place`);
    });

    it('prefers the user and port of the address', async () => {
      writeConfig(`Host *\n  User another\n  Port ${(await reserveFreePorts(1))[0]!}\n`);
      expect(await (await open(server.url('place'))).stat('nothing')).toBeUndefined();
    });

    it('says that the passphrase of a configured key is missing', async () => {
      writeConfig(`IdentityFile ${makeEncryptedKey('configured')}\n`);
      await expectRefusal(address(trusting()), 'storage.bad-credentials', 'its passphrase is missing');
    });

    it.each([
      ['ProxyJump bastion', 'sets ProxyJump or ProxyCommand'],
      ['NoSuchOption yes', 'Bad configuration option'],
    ])(
      'still connects despite "%s", and names it when the connection fails',
      async (line, expectedMessage) => {
        writeConfig(`${line}\n`);
        await open(server.url('place'));
        const closed = address({ ...trusting(), ...signing() }, { port: (await reserveFreePorts(1))[0]! });
        await expectRefusal(closed, 'storage.unreachable', expectedMessage);
      },
    );

    it('says that the file needs ssh when ssh is not installed', async () => {
      writeConfig(`IdentityFile ${server.identityFile}\n`);
      process.env['PATH'] = folder;
      await expectRefusal(address(trusting()), 'storage.bad-credentials', 'ssh is not installed');
    });
  });

  it('is only opened if the host key is known by name, hashed name or fingerprint', async () => {
    const line = readFileSync(server.knownHostsFile, 'utf8').trim();
    const key = line.split(' ').slice(1).join(' ');
    const known = (...lines: string[]): Record<string, string> => {
      writeFileSync(file('known'), `${lines.join('\n')}\n`);
      return { ...signing(), 'known-hosts': file('known') };
    };
    await open(address({ ...signing(), fingerprint: server.fingerprint }));
    await open(address(known(`[127.0.0.*]:${server.port} ${key}`)));
    known(line);
    execFileSync('ssh-keygen', ['-H', '-f', file('known')], { stdio: 'ignore' });
    expect(readFileSync(file('known'), 'utf8')).toMatch(/^\|1\|/);
    await open(address({ ...signing(), 'known-hosts': file('known') }));

    const code = 'storage.host-key';
    await expectRefusal(address(known('')), code, 'is not known');
    await expectRefusal(address(known(line, `@revoked * ${key}`)), code, 'is revoked');
    await expectRefusal(
      address({ ...signing(), fingerprint: `SHA256:${'A'.repeat(43)}` }),
      code,
      'not the pinned',
    );
    const other = file('other-key');
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', other]);
    const otherKey = readFileSync(`${other}.pub`, 'utf8').split(' ').slice(0, 2).join(' ');
    const replaced = known(`[127.0.0.1]:${server.port} ${otherKey}`);
    await expectRefusal(address(replaced), code, 'differs from the known one');
    await expectRefusal(address({ ...signing(), 'known-hosts': file('no-such') }), code, 'cannot be read');
    await expectRefusal(address({ ...trusting(), identity: other }), 'storage.bad-credentials', other);
  });

  it('reports an unreachable server, an unknown user, a missing folder, a file and missing permissions', async () => {
    const given = { ...trusting(), ...signing() };
    const [unused] = await reserveFreePorts(1);
    const unreachableAddress = address({ ...signing(), fingerprint: server.fingerprint }, { port: unused! });
    await expectRefusal(unreachableAddress, 'storage.unreachable', 'it refuses connections');
    await expectRefusal(
      address(given, { user: 'somebody-else' }),
      'storage.bad-credentials',
      'somebody-else',
    );
    const nameless = 'sftp://user@nowhere.invalid/x?identity=' + encodeURIComponent(server.identityFile);
    await expectRefusal(nameless, 'storage.unreachable', 'its host name was not found');
    await expectRefusal(server.url('missing'), 'storage.missing', 'does not exist');
    writeFileSync(path.join(server.makeFolder('with-file'), 'file'), 'x');
    await expectRefusal(server.url('with-file/file'), 'storage.not-a-folder', 'not a folder');

    chmodSync(server.makeFolder('closed'), 0o500);
    const closed = await open(server.url('closed'));
    await expect(closed.put('x', Buffer.from('x'))).rejects.toMatchObject({
      code: 'storage.denied',
      message: expect.stringContaining('permission') as unknown,
      advice: expect.stringContaining('chroot') as unknown,
    });
  });

  needs('mount').it('reports a full disk and keeps no partial object', async () => {
    const disk = mountSmallDisk(1)!;
    try {
      spawnSync('chown', ['--reference', server.home, disk.folder]);
      const at = await open(server.url('place').replace(`${server.home}/place`, disk.folder));
      await expect(at.put('big', randomBytes(2_000_000))).rejects.toMatchObject({
        code: 'storage.full',
        retryable: false,
      });
      expect(await at.stat('big')).toBeUndefined();
      expect(await at.put('small', Buffer.from('x'))).toBe('created');
      const names: string[] = [];
      for await (const { name } of at.list('')) names.push(name);
      expect(names).toEqual(['small']);
    } finally {
      disk.remove();
    }
  });

  needs('mount').it('writes nothing to the mount point after its disk was unmounted', async () => {
    const disk = mountSmallDisk(1)!;
    try {
      spawnSync('chown', ['--reference', server.home, disk.folder]);
      const at = await open(server.url('place').replace(`${server.home}/place`, disk.folder));
      expect(await at.put('a', Buffer.from('x'))).toBe('created');
      // The server may still be removing the temporary file.
      while (spawnSync('umount', [disk.folder]).status !== 0) await sleep(20);
      spawnSync('chown', ['--reference', server.home, disk.folder]);
      await expect(at.put('b', Buffer.from('x'))).rejects.toMatchObject({ code: 'storage.missing' });
      await expect(at.get('a')).rejects.toMatchObject({ code: 'storage.missing' });
    } finally {
      disk.remove();
    }
  });

  it('does not time out on a slow link, where keep-alives queue behind the data', async () => {
    const proxy = await TcpProxy.start(server.port);
    const url = address({ ...signing(), fingerprint: server.fingerprint }, { port: proxy.port });
    const far = await openSftp(url, {}, { ...DEFAULT_LIMITS, keepAliveMs: 200 });
    opened.push(far);
    proxy.setLinkSpeed({ bytesPerSecond: 1_000_000 });
    expect(await far.put('slowly', randomBytes(1_000_000))).toBe('created');
    await proxy.close();
  });

  describe('whose connection is reset', () => {
    let proxy: TcpProxy;
    let direct: Storage;
    let patient: Storage;
    const bytes = randomBytes(2_000_000);
    const retried: string[] = [];
    beforeEach(async () => {
      proxy = await TcpProxy.start(server.port);
      direct = await open(server.url('place'));
      const through = address({ ...signing(), fingerprint: server.fingerprint }, { port: proxy.port });
      retried.length = 0;
      patient = withRetry(await open(through), {
        onRetry: ({ operation, error }) => retried.push(`${operation} ${error.code}`),
      });
    });
    afterEach(() => proxy.close());

    it('during a put, even repeatedly, stores the complete object', async () => {
      for (const after of [1000, 500_000, 1_990_000, 2_020_000]) {
        proxy.resetAfterBytes(after);
        const name = `cut/${after}`;
        const putting = patient.put(name, bytes);
        expect(await putting).toBe('created');
        expect((await direct.get(name)).equals(bytes)).toBe(true);
      }
      expect(retried.length).toBeGreaterThan(2);
      expect(new Set(retried)).toEqual(new Set(['put storage.unreachable']));
    });

    it('during a get or a listing returns the complete result', async () => {
      await direct.put('got', bytes);
      proxy.resetAfterBytes(1_000_000);
      expect((await patient.get('got')).equals(bytes)).toBe(true);
      expect(retried).toEqual(['get storage.unreachable']);
      const all: string[] = [];
      for await (const { name } of direct.list('')) all.push(name);
      proxy.resetAfterBytes(200);
      const seen: string[] = [];
      for await (const { name } of patient.list('')) seen.push(name);
      expect(seen).toEqual(all);
    });

    it('loses none of many concurrent puts over several connections', async () => {
      const names = Array.from({ length: 24 }, (_, at) => `crowd/${at}`);
      const part = bytes.subarray(0, 300_000);
      proxy.resetAfterBytes(3_000_000);
      expect(new Set(await Promise.all(names.map((name) => patient.put(name, part))))).toEqual(
        new Set(['created']),
      );
      for (const name of names) expect((await direct.get(name)).equals(part)).toBe(true);
    });

    it('for longer than the retry timeout fails with the cause and leaves no partial object', async () => {
      // This fake clock advances on each reading, so there is always time for a second attempt.
      let time = 0;
      const impatient = withRetry(opened.at(-1)!, { giveUpAfterMs: 500, clock: () => (time += 200) });
      proxy.resetAfterBytes(1_000_000);
      const putting = impatient.put('never', bytes);
      // Cut the connection while the data is being sent.
      proxy.interruptNetwork('refuse');
      await expect(putting).rejects.toMatchObject({
        code: 'storage.unreachable',
        message: expect.stringContaining('(Tried ') as unknown,
      });
      expect(await direct.stat('never')).toBeUndefined();
      await proxy.endNetworkInterruption();
      expect(await impatient.put('never', bytes)).toBe('created');
    });
  });
});
