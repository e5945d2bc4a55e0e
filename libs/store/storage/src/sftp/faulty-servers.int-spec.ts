import { readdirSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { resolveTestProgram, runWithMemoryLimit, TcpProxy } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import ssh2, { type Attributes } from 'ssh2';
import { isTemporaryName } from '../local/temporary-file.ts';
import { type Storage } from '../storage.ts';
import { openSftp } from './open-sftp.ts';
import { parseSftpAddress } from './sftp-address.ts';
import { connectSftp, DEFAULT_LIMITS } from './sftp-connection.ts';
import { FakeSftpServer, type FakeSftpServerOptions } from './testing/fake-sftp-server.ts';

const { STATUS_CODE } = ssh2.utils.sftp;
/** A low limit, so that endless listings fail quickly. */
const LIMITS = { ...DEFAULT_LIMITS, maxNames: 10_000 };
/** The attributes of an eight-byte file. */
const SMALL: Attributes = { mode: 0o100444, size: 8, uid: 0, gid: 0, atime: 0, mtime: 0 };

describe('an unusual SFTP server', () => {
  let server: FakeSftpServer | undefined;
  let storage: Storage | undefined;
  afterEach(async () => {
    await storage?.close();
    await server?.stop();
    storage = server = undefined;
  });

  async function open(options: FakeSftpServerOptions, create = false, limits = LIMITS): Promise<Storage> {
    server = await FakeSftpServer.start(options);
    storage = await openSftp(server.url(), { create }, limits);
    return storage;
  }

  it.each(['failure', 'denied'] as const)(
    'without extensions stores objects with a rename that never overwrites (%s)',
    async (renameStatus) => {
      const at = await open({ renameSays: renameStatus }, true);
      const bytes = Buffer.alloc(300_000, 'x');
      expect(await at.put('a/b', bytes)).toBe('created');
      expect(await at.put('a/b', Buffer.from('other'))).toBe('exists');
      const outcomes = await Promise.all(
        Array.from({ length: 8 }, (_, i) => at.put('raced', Buffer.alloc(10 + i))),
      );
      expect(outcomes.filter((outcome) => outcome === 'created')).toHaveLength(1);
      expect((await at.get('a/b')).equals(bytes)).toBe(true);
      expect(statSync(path.join(server!.folder, 'files/a/b')).mode & 0o777).toBe(0o444);
      const names: string[] = [];
      for await (const { name } of at.list('')) names.push(name);
      expect(names).toEqual(['a/b', 'raced']);
    },
  );

  it('gets its handle back if a file appears between lstat and open', async () => {
    const hostile: NonNullable<FakeSftpServerOptions['hostile']> = {};
    const at = await open({ hostile });
    await at.get('absent').catch(() => undefined);
    writeFileSync(path.join(server!.folder, 'files/object'), 'x');
    hostile.LSTAT = (sftp, id) => sftp.status(id, STATUS_CODE.NO_SUCH_FILE);
    server!.asked.clear();
    await expect(at.get('object')).rejects.toMatchObject({ code: 'storage.not-found' });
    await pollUntil(() => server!.asked.has('CLOSE'));
  });

  it('whose renames overwrite is rejected when a store is created', async () => {
    await expect(open({ renameOverwrites: true }, true)).rejects.toMatchObject({
      code: 'storage.no-hard-links',
      advice: expect.stringContaining('SFTP') as unknown,
    });
  });

  it('that disconnects during the rename test is tested again', async () => {
    const hostile: NonNullable<FakeSftpServerOptions['hostile']> = {
      RENAME: (sftp) => {
        delete hostile.RENAME;
        sftp.end();
      },
    };
    const at = await open({ renameOverwrites: true, hostile });
    await expect(at.put('object', Buffer.from('x'))).rejects.toMatchObject({ code: 'storage.unreachable' });
    await expect(at.put('object', Buffer.from('x'))).rejects.toMatchObject({ code: 'storage.no-hard-links' });
    // The files from the interrupted test have temporary names, so a later open removes them.
    const left = readdirSync(path.join(server!.folder, 'files/.tmp'));
    expect(left.map(isTemporaryName)).toEqual([true, true]);
  });

  it.each(['password', 'keyboard-interactive'] as const)('may ask for the password by %s', async (asks) => {
    const at = await open({ asks });
    expect(await at.put('x', Buffer.from('x'))).toBe('created');
    const wrong = path.join(server!.folder, 'wrong-password');
    writeFileSync(wrong, 'wrong');
    const refused = openSftp(server!.url(wrong), {});
    await expect(refused).rejects.toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining(`does not accept the password in ${wrong}`) as unknown,
    });
  });

  it('that allows one connection gets all requests over that one', async () => {
    const at = await open({ connections: 1 });
    const names = Array.from({ length: 60 }, (_, i) => `many/${i}`);
    await Promise.all(names.map((name) => at.put(name, Buffer.from(name))));
    expect(await Promise.all(names.map(async (name) => (await at.get(name)).toString()))).toEqual(names);
  });

  it('that returns more bytes than requested cannot overflow the buffer', async () => {
    const at = await open({
      hostile: {
        LSTAT: (sftp, id) => sftp.attrs(id, SMALL),
        OPEN: (sftp, id) => sftp.handle(id, Buffer.alloc(4)),
        READ: (sftp, id) => sftp.data(id, Buffer.alloc(100_000, 'z')),
        CLOSE: (sftp, id) => sftp.status(id, STATUS_CODE.OK),
      },
    });
    expect(await at.get('object')).toEqual(Buffer.from('zzzzzzzz'));
  });

  it('whose file is shorter than its reported size causes an error', async () => {
    const at = await open({
      hostile: {
        LSTAT: (sftp, id) => sftp.attrs(id, { ...SMALL, size: 1_000_000 }),
      },
    });
    writeFileSync(path.join(server!.folder, 'files/object'), 'short');
    await expect(at.get('object')).rejects.toMatchObject({ code: 'storage.io' });
  });

  it('that reports a huge file size causes no allocation', async () => {
    const at = await open({
      hostile: { LSTAT: (sftp, id) => sftp.attrs(id, { ...SMALL, size: 2 ** 50 }) },
    });
    writeFileSync(path.join(server!.folder, 'files/object'), 'short');
    await expect(at.get('object', undefined, { maxBytes: 1000 })).rejects.toMatchObject({
      code: 'storage.too-large',
    });
  });

  const endless = Array.from({ length: 2000 }, (_, i) => ({
    filename: `${i}`.padStart(64, '0'),
    longname: '',
    attrs: SMALL,
  }));

  it('with an endless listing is rejected', async () => {
    const at = await open({ hostile: { READDIR: (sftp, id) => sftp.name(id, endless) } });
    const listing = at.folders('');
    await expect(listing).rejects.toMatchObject({ code: 'storage.bad-answer' });
  });

  it('with an endless listing is rejected before it exhausts the memory of a container', async () => {
    server = await FakeSftpServer.start({ hostile: { READDIR: (sftp, id) => sftp.name(id, endless) } });
    const program = resolveTestProgram(path.join(import.meta.dirname, 'testing/folders-main.ts'));
    expect(await runWithMemoryLimit(512, program, [server.url()])).toBe('storage.bad-answer');
  });

  it('that never answers causes a retryable timeout', async () => {
    const limits = { ...LIMITS };
    const at = await open({ hostile: { OPEN: () => undefined } }, false, limits);
    limits.silenceMs = 500;
    await expect(at.put('object', Buffer.from('x'))).rejects.toMatchObject({
      code: 'storage.unreachable',
      retryable: true,
    });
  });

  it('that accepts the login but never starts SFTP causes a retryable timeout', async () => {
    const opening = open({ insteadOfSftp: () => undefined }, false, { ...LIMITS, connectMs: 500 });
    await expect(opening).rejects.toMatchObject({
      code: 'storage.unreachable',
      message: expect.stringContaining('did not answer in time') as unknown,
      retryable: true,
    });
  });

  it.each([
    ['is killed, as in a shutdown, causes a retryable error', 'KILL', true],
    ['is missing causes a permanent error', 127, false],
  ] as const)('whose SFTP subsystem %s', async (_, end, retryable) => {
    const opening = open({
      insteadOfSftp: (channel) => {
        channel.exit(end as string);
        channel.close();
      },
    });
    await expect(opening).rejects.toMatchObject({ code: 'storage.unreachable', retryable });
  });

  it('that never closes its side is disconnected anyway, so that the process can exit', async () => {
    server = await FakeSftpServer.start();
    const proxy = await TcpProxy.start(server.port);
    const url = server.url().replace(`:${server.port}`, `:${proxy.port}`);
    const connection = await connectSftp(parseSftpAddress(url, ''), { ...LIMITS, closeMs: 100 });
    proxy.interruptNetwork('blackhole');
    connection.close();
    while (connection.isOpen) await sleep(10);
    await proxy.close();
  });

  it('that sends malformed packets fails the request without crashing the process', async () => {
    const at = await open({
      hostile: {
        OPEN: (sftp) => {
          // Send a response of a type that does not exist.
          (
            sftp as unknown as { _protocol: { channelData(id: number, bytes: Buffer): void } }
          )._protocol.channelData(
            (sftp as unknown as { outgoing: { id: number } }).outgoing.id,
            Buffer.from([0, 0, 0, 2, 250, 0]),
          );
        },
      },
    });
    await expect(at.put('object', Buffer.from('x'))).rejects.toMatchObject({ code: 'storage.bad-answer' });
  });

  it('that fails to look up a file is not taken to say that the object is missing', async () => {
    const at = await open({ hostile: { LSTAT: (sftp, id) => sftp.status(id, STATUS_CODE.FAILURE) } });
    await expect(at.stat('object')).rejects.toMatchObject({ code: 'storage.io' });
  });

  it('that closes the channel during a delete causes an error that can be retried', async () => {
    const hostile: NonNullable<FakeSftpServerOptions['hostile']> = {};
    const at = await open({ hostile });
    await at.put('object', Buffer.from('x'));
    hostile.REMOVE = (sftp) => sftp.end();
    await expect(at.delete('object')).rejects.toMatchObject({ code: 'storage.unreachable', retryable: true });
  });

  it('without a home folder does not get the store below / instead', async () => {
    server = await FakeSftpServer.start({
      hostile: { REALPATH: (sftp, id) => sftp.status(id, STATUS_CODE.NO_SUCH_FILE) },
    });
    const url = new URL(server.url());
    url.pathname = '/~/store';
    await expect(openSftp(url.href, { create: true })).rejects.toMatchObject({ code: 'storage.missing' });
  });

  it('that reports a failure without a reason causes an I/O error', async () => {
    const at = await open({ hostile: { WRITE: (sftp, id) => sftp.status(id, STATUS_CODE.FAILURE) } });
    await expect(at.put('object', Buffer.from('x'))).rejects.toMatchObject({
      code: 'storage.io',
      message: expect.stringContaining('without a reason') as unknown,
    });
    expect(await at.stat('object')).toBeUndefined();
  });
});
