import { once } from 'node:events';
import http from 'node:http';
import { type AddressInfo } from 'node:net';
import { EtcdError } from '@etcd-kloset/etcd';
import { type HostContext } from '../host-context.ts';
import { type RecoverableMember } from './member-folders.ts';
import { probePeers, probeQuorum } from './probe-member.ts';

const context = { hostFileSystem: { root: '/no/such/root' } } as HostContext;
const blankHost = {
  name: 'own',
  peerUrls: [],
  tls: { caFile: '/ca.crt', certFile: '/a.crt', keyFile: '/a.key' },
} as unknown as RecoverableMember;

let server: http.Server;
let oldMember: { id: string; name: string; learner: boolean; peerUrls: string[] };
beforeEach(async () => {
  server = http.createServer((_, response) => response.setHeader('X-Etcd-Cluster-Id', 'other').end('[]'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  oldMember = {
    id: '1',
    name: 'old',
    learner: false,
    peerUrls: [`https://127.0.0.1:${(server.address() as AddressInfo).port}`],
  };
});
afterEach(() => void server.close());

it('an old member is stopped only if its port refuses connections, also for a host without certificates', async () => {
  const probe = async (host: Pick<RecoverableMember, 'tls'>, member = oldMember): Promise<string> =>
    (await probePeers(context, host, [member]))[0]!.isRunning.answer;
  expect(await probe(blankHost)).toBe('yes');
  const withoutTls = {
    ...oldMember,
    peerUrls: oldMember.peerUrls.map((url) => url.replace('https', 'http')),
  };
  expect(await probe(blankHost, withoutTls)).toBe('unknown');
  expect(await probe(blankHost, { ...oldMember, peerUrls: [] })).toBe('unknown');
  await once(server.close(), 'close');
  expect(await probe(blankHost)).toBe('no');
});

it('a member that rejects the client may have a quorum as long as it reaches enough voters', async () => {
  const facts = {
    cluster: new EtcdError('etcd.tls', 'rejected'),
    peer: { isRunning: { answer: 'yes' }, clusterId: undefined },
    knownMembers: [{ ...blankHost, id: '2', learner: false }, oldMember],
  } as const;
  expect(await probeQuorum(context, blankHost, facts)).toEqual({ answer: 'unknown', reason: 'rejected' });
  await once(server.close(), 'close');
  expect(await probeQuorum(context, blankHost, facts)).toEqual({ answer: 'no' });
});
