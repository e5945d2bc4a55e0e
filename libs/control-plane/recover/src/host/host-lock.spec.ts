import { temporaryFolder } from '@etcd-kloset/testing';
import { type HostContext } from '../host-context.ts';
import { lockHost } from './host-lock.ts';

const root = temporaryFolder();
const report = { note: jest.fn(), warn: jest.fn(), waitingFor: jest.fn() };
const context: HostContext = {
  hostFileSystem: { root },
  report,
  buildConnection: jest.fn(),
  signal: new AbortController().signal,
};

describe('the lock of a host', () => {
  it('refuses a second operator, and says who has the lock and since when', async () => {
    const unlock = await lockHost(context, 'root@first');
    await expect(lockHost(context, 'root@second')).rejects.toThrow(
      /started by root@first at 20\d\d-.*Z, is running/,
    );
    (await lockHost({ ...context, hostFileSystem: { root: '/usr' } }, 'root@second'))();
    unlock();
    (await lockHost(context, 'root@second'))();
  });

  it('waits for a holder that no longer hears from its operator', async () => {
    const unlock = await lockHost({ ...context, readHeartbeat: () => 1 }, 'root@disconnected');
    const waits: string[] = [];
    const waitingFor = (subject: string): void => {
      if (waits.push(subject) === 3) unlock();
    };
    (await lockHost({ ...context, report: { ...report, waitingFor } }, 'root@second'))();
    expect(waits[2]).toContain('root@disconnected');
  });
});
