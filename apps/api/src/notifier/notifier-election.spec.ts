import { rename } from 'node:fs/promises';
import { keys } from '@etcd-kloset/jobs/internal';
import { createMasterBundle, createStore, createOwnerRing } from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { temporaryFolder } from '@etcd-kloset/testing';
import { NotifierElection } from './notifier-election.ts';
import { type NotifierBoot, SharedState } from './shared-state.ts';

const folder = temporaryFolder();
const LEASE_KEY = keys.notifierLease('test');
const NOTIFIED_STATE = { revision: 7, list: undefined, channels: { slack: { told: [] } } };

describe('two replicas', () => {
  let storeFolder: string;
  let values: Map<string, string>;
  let isRedisFull: boolean;
  let first: Replica;
  let second: Replica;

  interface Replica {
    readonly election: NotifierElection;
    readonly state: SharedState;
  }

  const client = {
    get: (key: string) => Promise.resolve(values.get(key) ?? null),
    set(key: string, value: string, ...options: unknown[]) {
      if (isRedisFull) return Promise.reject(new Error('OOM command not allowed'));
      if (!options.includes(values.has(key) ? 'NX' : 'XX')) values.set(key, value);
      return Promise.resolve();
    },
    pexpire: () => Promise.resolve(),
    del: (key: string) => Promise.resolve(Number(values.delete(key))),
  };

  /** Runs the elections of the replicas in this order. @returns whether each would notify */
  async function elect(...replicas: Replica[]): Promise<boolean[]> {
    for (const { election } of replicas) await election.probeRedisAndElect();
    return replicas.map(({ election }) => election.isLeader);
  }

  beforeEach(async () => {
    storeFolder = `${folder}/${crypto.randomUUID()}`;
    values = new Map<string, string>();
    isRedisFull = false;
    const ring = createOwnerRing(createMasterBundle());
    const store = await createStore(await openStorage(storeFolder, { create: true }), ring.store, []);
    // Without a settling time, the second replica does not wait for the first, as if that one were slow.
    const boot = {
      config: { api: { storeScan: 0 }, events: { source: '/test' }, webhooks: [{ timeout: 10_000 }] },
      fastRedis: { client, prefix: 'test' },
      log: { debug: () => undefined },
      stores: { names: ['main'], open: () => Promise.resolve({ store, ring }) },
    } as unknown as NotifierBoot;
    const start = (): Replica => {
      const state = new SharedState(boot);
      return { state, election: new NotifierElection(boot, state) };
    };
    [first, second] = [start(), start()];
    expect(await elect(first, second)).toEqual([true, false]);
    isRedisFull = true;
  });
  afterEach(() => jest.restoreAllMocks());

  it('notice once that Redis was emptied, although that happened between an election and a save', async () => {
    isRedisFull = false;
    await first.state.save(NOTIFIED_STATE);
    expect(await first.election.probeRedisAndElect()).toEqual({ wasRedisEmptied: false });
    values.clear();
    await first.state.save(NOTIFIED_STATE);
    expect(await first.election.probeRedisAndElect()).toEqual({ wasRedisEmptied: true });
    await first.state.save(NOTIFIED_STATE);
    expect(await first.election.probeRedisAndElect()).toEqual({ wasRedisEmptied: false });
  });

  it('hand the role over at once if the leader stops in the middle of an election', async () => {
    isRedisFull = false;
    const [stop, slowRead] = [new AbortController(), Promise.withResolvers<undefined>()];
    jest.spyOn(first.state, 'adoptFromRedis').mockReturnValue(slowRead.promise);
    const election = first.election.probeRedisAndElect(stop.signal);
    stop.abort();
    await first.election.resign();
    slowRead.resolve(undefined);
    await election;
    expect(await elect(second)).toEqual([true]);
  });

  it('leave an outage of Redis to the leader, although it has not notified yet', async () => {
    expect(await elect(first, second)).toEqual([true, false]);
  });

  it('leave the outage to the other replica if the leader notices it too late', async () => {
    expect(await elect(second, first)).toEqual([true, false]);
  });

  it('elect one if both notice the outage at the same time', async () => {
    expect((await Promise.all([elect(first), elect(second)])).flat().sort()).toEqual([false, true]);
  });

  it('hand the role over after the outage only together with what was sent', async () => {
    await elect(first, second);
    isRedisFull = false;
    values.delete(LEASE_KEY);
    expect(await elect(second)).toEqual([false]);
    await first.state.save(NOTIFIED_STATE);
    expect(await elect(first, second)).toEqual([false, true]);
    expect(second.state.current?.channels).toEqual(NOTIFIED_STATE.channels);
  });

  it('notice that Redis has returned empty, although the role changes at that time', async () => {
    isRedisFull = false;
    await first.state.save(NOTIFIED_STATE);
    isRedisFull = true;
    await elect(first, second);
    isRedisFull = false;
    values.clear();
    expect(await elect(second, first)).toEqual([false, false]);
    expect(await second.election.probeRedisAndElect()).toEqual({ wasRedisEmptied: true });
    expect(await second.election.probeRedisAndElect()).toEqual({ wasRedisEmptied: false });
  });

  it('hand the role over during the outage when the leader stops', async () => {
    await elect(first, second);
    await first.state.save(NOTIFIED_STATE);
    await first.election.resign();
    expect(await elect(second)).toEqual([true]);
    expect(second.state.current).toMatchObject({ channels: NOTIFIED_STATE.channels });
  });

  it('replace a leader that no longer renews its lease', async () => {
    const now = jest.spyOn(Date, 'now').mockReturnValue(Date.now());
    await elect(first);
    for (let minute = 0; minute < 3; minute++) {
      now.mockReturnValue(Date.now() + 60_000);
      expect(await elect(second, first)).toEqual([false, true]);
    }
    now.mockReturnValue(Date.now() + 120_000);
    expect(await elect(second, first)).toEqual([true, false]);
  });

  it('respect a known lease while the store is unavailable too', async () => {
    await elect(first, second);
    await rename(storeFolder, `${storeFolder}-away`);
    expect(await elect(first, second)).toEqual([true, false]);
  });

  it('both notify if neither Redis nor the store can elect one', async () => {
    await rename(storeFolder, `${storeFolder}-away`);
    expect(await elect(first, second)).toEqual([true, true]);
  });
});
