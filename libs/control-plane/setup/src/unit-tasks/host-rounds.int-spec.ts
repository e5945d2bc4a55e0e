/* The rounds of three hosts with a real etcd. The test stores the active host's segments, and moves the clock. */
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { mock } from 'node:test';
import { createMemoryStorage, newStore, SyntheticCluster } from '@etcd-kloset/kloset/testing';
import { StorageError } from '@etcd-kloset/storage';
import { storeBackupRequest } from '@etcd-kloset/tasks';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { HostRounds } from './host-rounds.ts';
import { type UnitContext } from './unit-context.ts';

const ALL = [0, 1, 2];

await describeWith(requireEtcd(), 'the rounds of three hosts', () => {
  let etcd: EtcdCluster;
  let receiver: Server;
  let prod: SyntheticCluster;
  let rounds: HostRounds[];
  /** The index of each host that has pinged, followed by `/fail` for a failure. */
  let pings: string[];
  let hostsWithoutChannel: number[];
  let isStoreDown: boolean;

  function createContext(index: number): UnitContext {
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/${index}`;
    const secrets = { url, signingSecrets: [], headers: {} };
    const channel = {
      name: 'heartbeat',
      format: 'heartbeat',
      allowPrivate: true,
      timeout: 60_000,
      source: 'test',
      secrets,
    } as const;
    const context: Partial<UnitContext> = {
      settings: {
        role: 'member',
        name: etcd.members[index]!.name,
        program: '',
        retention: [],
        prunes: false,
        extendsLocks: false,
        channels: [channel],
      },
      storeAddress: '/store',
      clusterName: 'prod',
      environment: { STATE_DIRECTORY: mkdtempSync(path.join(etcd.folder, 'state-')) },
      report: { note: jest.fn(), warn: jest.fn(), print: jest.fn() },
      signal: new AbortController().signal,
      backupOptions: {},
      renewKeys: () => Promise.resolve(),
      readStatusOptions: (now) => ({ now }),
      readEtcdConnection: () => Promise.resolve({ endpoints: [etcd.endpoints[index]!] }),
      withCluster: (_access, work) =>
        isStoreDown
          ? Promise.reject(new StorageError('storage.unreachable', 'The store is down.', { retryable: true }))
          : work(prod.cluster, 'prod'),
    };
    return context as UnitContext;
  }

  /** Has a round on each host every minute. @returns the hosts that were active in the last minute */
  async function pass(minutes: number, hosts = ALL, storesSegments = true): Promise<number[]> {
    let active: number[] = [];
    for (let minute = 0; minute < minutes; minute++) {
      mock.timers.tick(MINUTE_MS);
      if (storesSegments) await prod.follow(Date.now());
      active = [];
      for (const index of hosts)
        if ((await rounds[index]!.run({ canFollow: true })).role === 'active') active.push(index);
    }
    return active;
  }

  beforeAll(async () => {
    etcd = await EtcdCluster.start({ members: 3 });
    receiver = createServer(({ url = '' }, response) => {
      if (hostsWithoutChannel.includes(Number(url[1]))) response.statusCode = 403;
      else pings.push(url.slice(1));
      response.end();
    }).listen(0, '127.0.0.1');
    await once(receiver, 'listening');
  });
  beforeEach(async () => {
    mock.timers.enable({ apis: ['Date'], now: Date.now() });
    [pings, hostsWithoutChannel, isStoreDown] = [[], [], false];
    prod = new SyntheticCluster(await newStore(createMemoryStorage({ lockDays: 30 })), 'prod');
    await prod.setUp();
    await prod.backUp();
    rounds = ALL.map((index) => new HostRounds(createContext(index)));
    expect(await pass(2)).toEqual([0]);
    pings = [];
  });
  afterEach(() => mock.timers.reset());
  afterAll(async () => {
    receiver.close();
    await etcd.stop();
  });

  it('monitor every minute on the active host, and once in ten on the others', async () => {
    expect(await pass(10)).toEqual([0]);
    expect(pings.sort().join('')).toBe('000000000012');
  });

  it('replace a hung host by exactly one other, which it then leaves active', async () => {
    expect(await pass(2, [1, 2], false)).toEqual([]);
    mock.timers.tick(MINUTE_MS);
    const roles = await Promise.all(
      rounds.slice(1).map(async (each) => (await each.run({ canFollow: true })).role),
    );
    expect(roles.toSorted()).toEqual(['active', 'standby']);
    expect(await pass(1)).toEqual([1 + roles.indexOf('active')]);
  });

  it('replace a host that cannot reach a channel', async () => {
    hostsWithoutChannel = [0];
    expect([await pass(2), pings]).toEqual([[1], ['1', '1']]);
  });

  it('stop moving the work if no host reaches the channel, and ping from the first that does again', async () => {
    hostsWithoutChannel = ALL;
    expect([await pass(2), await pass(1), await pass(1)]).toEqual([[2], [2], [2]]);
    hostsWithoutChannel = [1, 2];
    expect([await pass(3), pings]).toEqual([[2], ['0']]);
  });

  it('report an outage of the store, also while the active host is lost', async () => {
    isStoreDown = true;
    await pass(3, [1, 2], false);
    expect(new Set(pings)).toEqual(new Set(['1/fail', '2/fail']));
    // The active host might still have changes in memory, so it gets one more round.
    isStoreDown = false;
    expect([await pass(1, [1, 2], false), await pass(1, [1, 2], false)]).toEqual([[], [1]]);
  });

  it('replace a host whose member has stopped before its next segment is due', async () => {
    await etcd.members[0]!.stop();
    expect(await pass(1, [1, 2])).toEqual([1]);
    // The blocked host must not take up a request, which would then fail.
    const id = await storeBackupRequest(prod.cluster, {});
    const findRequest = async (index: number): Promise<unknown> =>
      (await rounds[index]!.run({ canFollow: true })).request?.id;
    expect([await findRequest(0), await findRequest(1)]).toEqual([undefined, id]);
  });
});
