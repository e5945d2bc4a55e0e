import { type ConnectionPool } from './connection-pool.ts';
import { readFileSystemId, createSftpDisk, diagnoseWriteFailure } from './sftp-disk.ts';
import { type SftpConnection } from './sftp-connection.ts';

/** @param answer returns the result of a call, or an error to reject it with */
function connectionThat(answer: (call: string) => unknown): SftpConnection {
  const request = (call: string): Promise<unknown> => {
    const given = answer(call);
    return given instanceof Error ? Promise.reject(given) : Promise.resolve(given);
  };
  return { request, run: request } as unknown as SftpConnection;
}

/** Creates an error as ssh2 does for an SFTP status, with a numeric code. */
const status = (code: number): Error => Object.assign(new Error('Failure'), { code });
const NO_SUCH_FILE = status(2);
const PERMISSION_DENIED = status(3);

describe('the file system id', () => {
  it('is 0 if the server does not report it', async () => {
    const unsupported = new Error('Server does not support this extended request');
    for (const error of [unsupported, status(4)])
      expect(
        await readFileSystemId(
          connectionThat(() => error),
          '/',
        ),
      ).toBe(0);
  });

  it('is not guessed if the connection is lost', async () => {
    for (const lost of [
      new Error('No response from server'),
      Object.assign(new Error('Connection lost'), { code: 7 }),
      Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' }),
    ])
      await expect(
        readFileSystemId(
          connectionThat(() => lost),
          '/',
        ),
      ).rejects.toMatchObject({ code: 'ECONNRESET' });
  });
});

describe('a write that failed without a reason', () => {
  const usual = { f_bavail: 1e6, f_frsize: 4096, f_files: 1000, f_favail: 10, f_flag: 0, f_sid: 1 };
  it.each([
    ['is not blamed on inodes on Btrfs, which does not count them', { f_files: 0, f_favail: 0 }, undefined],
    ['is ENOSPC if no inodes are free', { f_favail: 0 }, 'ENOSPC'],
    ['is ENOSPC if few blocks are free', { f_bavail: 10 }, 'ENOSPC'],
    ['is EROFS on a read-only file system', { f_flag: 1 }, 'EROFS'],
    ['stays unexplained otherwise', {}, undefined],
  ])("is diagnosed from the file system's statistics, and %s", async (_, reported, code) => {
    const connection = connectionThat(() => ({ ...usual, ...reported }));
    expect((await diagnoseWriteFailure(connection, '/srv/a', 'write', undefined))?.code).toBe(code);
  });
});

describe('a link that is denied', () => {
  /** @param links whether links other than the first, denied one succeed */
  const linkWhere = (links: boolean): Promise<void> => {
    let asked = 0;
    const connection = connectionThat((call) => {
      if (call === 'lstat') return NO_SUCH_FILE;
      if (call !== 'link') return undefined;
      return ++asked === 1 || !links ? PERMISSION_DENIED : undefined;
    });
    const pool = { getLeastBusyConnection: () => Promise.resolve(connection) } as unknown as ConnectionPool;
    return createSftpDisk(pool).link('/srv/.tmp/a', '/srv/a');
  };

  it('is distinguished from a file system without links, such as FAT', async () => {
    await expect(linkWhere(true)).rejects.toMatchObject({ code: 'EACCES' });
    await expect(linkWhere(false)).rejects.toMatchObject({ code: 'EPERM' });
  });
});
