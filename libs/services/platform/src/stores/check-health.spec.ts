import { type StoreConfig } from '../config/configuration.ts';
import { checkHealth } from './store-pool.ts';

const config = { name: 'main', kind: 'sftp' } as StoreConfig;

describe('the health check of a store', () => {
  it('ends in time when the store never answers', async () => {
    const health = await checkHealth({ config, probe: () => new Promise(() => undefined) }, 10);
    expect(health).toMatchObject({
      name: 'main',
      kind: 'sftp',
      healthy: false,
      error: { code: 'store.hangs' },
    });
  });

  it('does not report a programming error as a store failure', async () => {
    const probe = () => Promise.reject(new TypeError('x is not a function'));
    await expect(checkHealth({ config, probe }, 1000)).rejects.toThrow(TypeError);
  });
});
