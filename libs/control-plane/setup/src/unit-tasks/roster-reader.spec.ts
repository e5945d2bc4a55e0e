import { mock } from 'node:test';
import { type Cluster } from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore, SyntheticCluster } from '@etcd-kloset/kloset/testing';
import { HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { RosterReader } from './roster-reader.ts';
import { type UnitContext } from './unit-context.ts';

describe('the reader of the roster', () => {
  let cluster: Cluster;
  let mount: PromiseWithResolvers<void>;
  let accesses: Promise<unknown>[];
  let reader: RosterReader;

  beforeEach(async () => {
    ({ cluster } = new SyntheticCluster(await newStore(createMemoryStorage()), 'prod'));
    [mount, accesses] = [Promise.withResolvers(), []];
    const context: Partial<UnitContext> = {
      signal: new AbortController().signal,
      withCluster(_access, work) {
        const access = mount.promise.then(() => work(cluster, 'prod'));
        accesses.push(access);
        return access;
      },
    };
    reader = new RosterReader(context as UnitContext);
    mock.timers.enable({ apis: ['setTimeout'] });
  });
  afterEach(() => mock.timers.reset());

  it('reports a blocked store as unreachable, and opens it again only after it has answered', async () => {
    const outage = { code: 'storage.unreachable', retryable: true };
    const work = jest.fn(() => Promise.resolve());
    const round = reader.withRoster(work);
    mock.timers.tick(MINUTE_MS);
    await expect(round).rejects.toMatchObject(outage);
    await expect(reader.withRoster(work)).rejects.toMatchObject(outage);
    expect(accesses).toHaveLength(1);

    mount.resolve();
    await Promise.allSettled(accesses);
    expect(work).not.toHaveBeenCalled();
    await reader.withRoster(work);
    expect(work).toHaveBeenCalledTimes(1);
  });

  it('does not limit the rest of the round', async () => {
    mount.resolve();
    const round = reader.withRoster(() => Promise.resolve().then(() => mock.timers.tick(HOUR_MS)));
    await expect(round).resolves.toBeUndefined();
  });
});
