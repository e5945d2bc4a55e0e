import { createConnectionPool } from './connection-pool.ts';
import { type SftpConnection } from './sftp-connection.ts';

function testConnection(busy = 0) {
  const connection = {
    isOpen: true,
    busy,
    request: () => Promise.reject(new Error('this test makes no requests')),
    run: () => Promise.reject(new Error('this test makes no requests')),
    close: () => {
      connection.isOpen = false;
    },
  };
  return connection satisfies SftpConnection as SftpConnection & { isOpen: boolean; busy: number };
}

describe('createConnectionPool', () => {
  it('shares the first connection among concurrent callers and replaces it when it is lost', async () => {
    const made: ReturnType<typeof testConnection>[] = [];
    const pool = createConnectionPool(() => {
      made.push(testConnection());
      return Promise.resolve(made.at(-1)!);
    });
    const all = await Promise.all([
      pool.getLeastBusyConnection(),
      pool.getLeastBusyConnection(),
      pool.getLeastBusyConnection(),
    ]);
    expect(new Set(all)).toEqual(new Set([made[0]]));
    made[0]!.isOpen = false;
    expect(await pool.getLeastBusyConnection()).toBe(made[1]);
    expect(made).toHaveLength(2);
  });

  it('opens at most four connections and returns the least busy one', async () => {
    const made: ReturnType<typeof testConnection>[] = [];
    const pool = createConnectionPool(() => {
      made.push(testConnection(9 - made.length));
      return Promise.resolve(made.at(-1)!);
    });
    for (let i = 0; i < 20; i++) await pool.getLeastBusyConnection();
    expect(made).toHaveLength(4);
    expect(await pool.getLeastBusyConnection()).toBe(made[3]);
  });

  it('continues with its existing connection if the server refuses another', async () => {
    const only = testConnection(9);
    let asked = 0;
    const pool = createConnectionPool(() =>
      asked++ === 0 ? Promise.resolve(only) : Promise.reject(new Error('too many')),
    );
    for (let i = 0; i < 10; i++) expect(await pool.getLeastBusyConnection()).toBe(only);
    expect(asked).toBe(2);
  });

  it('closes open connections and one that is still connecting', async () => {
    const made: ReturnType<typeof testConnection>[] = [];
    const second = Promise.withResolvers<SftpConnection>();
    const pool = createConnectionPool(() => {
      made.push(testConnection(9));
      return made.length === 1 ? Promise.resolve(made[0]!) : second.promise;
    });
    await pool.getLeastBusyConnection();
    await pool.getLeastBusyConnection();
    const closing = pool.close();
    second.resolve(made[1]!);
    await closing;
    expect(made.map(({ isOpen }) => isOpen)).toEqual([false, false]);
    await expect(pool.getLeastBusyConnection()).rejects.toMatchObject({ code: 'ENOTCONN' });
  });
});
