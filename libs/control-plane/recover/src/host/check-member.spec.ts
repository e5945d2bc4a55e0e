import { once } from 'node:events';
import http from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { type Alarm, EtcdError } from '@etcd-kloset/etcd';
import { type HostContext } from '../host-context.ts';
import { serializePlan } from '../recovery-plan.ts';
import { checkMemberRecoveredHostByHost } from './check-member.ts';
import { disarmRestoredAlarms } from './disarm-restored-alarms.ts';
import { type Journal } from './journal.ts';

const PLAN = {
  store: 's',
  cluster: 'c',
  snapshot: '1',
  revision: 1,
  isEarlier: false,
  bumpRevision: 0,
  token: 't',
  madeAt: 'x',
  madeOn: 'a',
};

let server: Server;
beforeEach(async () => {
  server = createServer((socket) => {
    socket.on('error', () => undefined).once('data', () => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterEach(() => {
  server.close();
});

it('the check of a recovered member warns instead of failing when etcd runs but refuses the connection', async () => {
  const { port } = server.address() as AddressInfo;
  const warnings: string[] = [];
  const context = {
    hostFileSystem: { root: '/' },
    report: {
      waitingFor: () => undefined,
      warn: (sentence: string) => warnings.push(sentence),
      note: () => undefined,
    },
    signal: new AbortController().signal,
  } as unknown as HostContext;
  const plan = serializePlan({ ...PLAN, members: new Map([['a', [`http://127.0.0.1:${port}`]]]) });
  const host = { name: 'a', clientUrls: [`https://127.0.0.1:${port}`], tls: undefined };
  expect(await checkMemberRecoveredHostByHost(context, { host, plan } as unknown as Journal)).toEqual({
    before: [],
  });
  expect(warnings.join()).toMatch(/it refused the connection.*without TLS/s);
});

it('the check of a recovered member does not wait for a quorum while the other members still run the old cluster, and names them', async () => {
  const peers = ['new', 'old', 'old'].map((id) =>
    http.createServer((_, response) => response.setHeader('X-Etcd-Cluster-Id', id).end('[]')),
  );
  for (const peer of peers) await once(peer.listen(0, '127.0.0.1'), 'listening');
  try {
    const notes: string[] = [];
    const context = {
      hostFileSystem: { root: '/' },
      report: { waitingFor: () => undefined, note: (sentence: string) => notes.push(sentence) },
      signal: new AbortController().signal,
    } as unknown as HostContext;
    const urlOf = (peer: http.Server): string => `http://127.0.0.1:${(peer.address() as AddressInfo).port}`;
    const members = new Map(peers.map((peer, at) => ['abc'[at]!, [urlOf(peer)]]));
    const host = { name: 'a', clientUrls: [], tls: undefined };
    const journal = { host, plan: serializePlan({ ...PLAN, members }) } as unknown as Journal;
    expect(await checkMemberRecoveredHostByHost(context, journal)).toEqual({ before: [], isServing: false });
    expect(notes.join()).toContain('2 of the 3 members are recovered. Recover b and c next.');
  } finally {
    for (const peer of peers) peer.close();
  }
});

const MEMBERS = [{ id: 'new' }];
const [OLD_FULL, NEW_FULL, OLD_CORRUPT]: readonly Alarm[] = [
  { memberId: 'old', type: 'NOSPACE' },
  { memberId: 'new', type: 'NOSPACE' },
  { memberId: 'old', type: 'CORRUPT' },
];

async function settle(alarms: readonly Alarm[], failure?: EtcdError) {
  const [disarmed, warnings, notes]: [Alarm[], string[], string[]] = [[], [], []];
  const client = {
    alarms: () => Promise.resolve([...alarms]),
    disarmAlarm: (alarm: Alarm) => {
      if (failure !== undefined) return Promise.reject(failure);
      disarmed.push(alarm);
      return Promise.resolve();
    },
  };
  const report = {
    warn: (sentence: string) => void warnings.push(sentence),
    note: (sentence: string) => void notes.push(sentence),
  };
  const left = await disarmRestoredAlarms(client, MEMBERS, ['NOSPACE'], report);
  return { left, disarmed, warnings, notes };
}

it('the check of a recovered member disarms a restored NOSPACE alarm, but not one that the new cluster has raised', async () => {
  const { left, disarmed, notes } = await settle([OLD_FULL!, NEW_FULL!]);
  expect(disarmed).toEqual([OLD_FULL]);
  expect(left).toEqual([]);
  expect(notes).toEqual([expect.stringContaining('accepts writes')]);
});

it('the check of a recovered member leaves a CORRUPT alarm to the operator, and explains what to do', async () => {
  const { left, disarmed, warnings } = await settle([OLD_CORRUPT!]);
  expect([left, disarmed]).toEqual([['CORRUPT'], []]);
  expect(warnings).toEqual([expect.stringMatching(/CORRUPT.*etcdctl alarm disarm.*older snapshot/)]);
});

it('the check of a recovered member warns and returns the alarm when it has no permission to disarm it', async () => {
  const denied = new EtcdError('etcd.permission-denied', 'm1 does not allow this.');
  const { left, warnings } = await settle([OLD_FULL!], denied);
  expect(left).toEqual(['NOSPACE']);
  expect(warnings).toEqual([expect.stringContaining('could not be disarmed: m1 does not allow this.')]);
});
