import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import * as fc from 'fast-check';
import { connectEtcd } from '../connect-etcd.ts';
import { type Tunnel } from '../connection-settings.ts';
import { parseEndpoint } from '../endpoint-address.ts';
import { Endpoint } from '../endpoint.ts';
import { GRPC } from '../grpc/call.ts';
import { TXN } from '../wire/key-messages.ts';
import { encodeMessage } from '../wire/protobuf.ts';
import { serveMember } from './serve-member.ts';
import { TunnelKey } from './tunnel-keys.ts';

/** Every method of etcd 3.7 that is not only a read. */
const OTHER_METHODS = Object.entries({
  'etcdserverpb.KV': 'Put DeleteRange Txn Compact',
  'etcdserverpb.Lease': 'LeaseGrant LeaseRevoke LeaseKeepAlive',
  'etcdserverpb.Cluster': 'MemberAdd MemberRemove MemberUpdate MemberPromote',
  'etcdserverpb.Maintenance': 'Alarm Defragment MoveLeader Downgrade',
  'etcdserverpb.Auth':
    'AuthEnable AuthDisable Authenticate UserAdd UserDelete UserChangePassword UserGrantRole UserRevokeRole RoleAdd RoleDelete RoleGrantPermission RoleRevokePermission',
  'v3lockpb.Lock': 'Lock Unlock',
  'v3electionpb.Election': 'Campaign Proclaim Resign',
}).flatMap(([service, methods]) => methods.split(' ').map((method) => `/${service}/${method}`));

const createKey = (): TunnelKey => new TunnelKey(randomBytes(32).toString('base64url'));

await describeWith(requireEtcd(), 'a member behind a join job', () => {
  const [hostKey, servicesKey] = [createKey(), createKey()];
  /** Everything that the relay would see. */
  const relayed: Buffer[] = [];
  let etcd: EtcdCluster;
  let job: Server;
  let tunnel: Tunnel;
  let endpoint: Endpoint;

  /** The revision, and whatever else a call could change. */
  const describeCluster = async (): Promise<unknown[]> => [
    /"Revision" : \d+/.exec((await etcd.etcdctl(['get', 'a', '-w', 'fields'])).stdout)![0],
    ...(await Promise.all(
      ['alarm', 'lease', 'member', 'user', 'role'].map(
        async (kind) => (await etcd.etcdctl([kind, 'list'])).stdout,
      ),
    )),
  ];
  const call = async (path: string, request: Buffer): Promise<number> => {
    const { answer, status } = await endpoint.startStreamingCall(path, request, {});
    answer.resume();
    return (await status).code;
  };

  beforeAll(async () => {
    etcd = await EtcdCluster.start({ tls: 'mutual' });
    await etcd.etcdctl(['put', 'a', 'a marked value']);
    const { cert: certFile, key: keyFile } = etcd.clientCertificate!;
    const member = { url: etcd.endpoints[0]!, tls: { caFile: etcd.certificates!.ca, certFile, keyFile } };
    job = createServer((socket) =>
      serveMember(socket, { ...member, hostKey, isTrusted: (key) => key === servicesKey.publicKey }),
    ).listen(0, '127.0.0.1');
    await once(job, 'listening');
    tunnel = {
      key: servicesKey,
      hosts: [{ endpoint: member.url, key: hostKey.publicKey }],
      open() {
        const socket = connect((job.address() as AddressInfo).port, '127.0.0.1');
        socket.on('data', (bytes: Buffer) => relayed.push(bytes));
        // Node accepts a pair of its own streams, but its types allow only web streams.
        const stream = Duplex.from({ readable: socket.pipe(new PassThrough()), writable: socket } as never);
        return Promise.resolve(stream);
      },
    };
    endpoint = new Endpoint(parseEndpoint(member.url), {
      tls: undefined,
      tunnel,
      dialTimeoutMs: 20_000,
      commandTimeoutMs: 20_000,
      signal: new AbortController().signal,
    });
  });
  afterAll(async () => {
    endpoint.close();
    job.close();
    await etcd.stop();
  });

  it('can be read, and the relay sees only ciphertext', async () => {
    const client = await connectEtcd({ endpoints: etcd.endpoints, tunnel });
    try {
      const revision = await client.linearizableRevision();
      const { value: keys } = await client.readIndividualKeys([Buffer.from('a')], revision).next();
      expect(Buffer.from(keys![0]!.value).toString()).toBe('a marked value');
      expect(await client.alarms()).toEqual([]);
    } finally {
      client.close();
    }
    expect(relayed.length).toBeGreaterThan(0);
    expect(Buffer.concat(relayed).includes('marked')).toBe(false);
  });

  it('is not changed by any generated request', async () => {
    const before = await describeCluster();
    // Small field numbers and nested messages make many of the requests valid writes.
    const { message } = fc.letrec<{ message: Buffer }>((tie) => ({
      message: fc
        .array(
          fc.tuple(
            fc.integer({ min: 1, max: 4 }),
            fc.oneof({ maxDepth: 4 }, fc.constantFrom<string | bigint>('a', 1n, 2n), tie('message')),
          ),
          { minLength: 1, maxLength: 3 },
        )
        .map(encodeMessage),
    }));
    const spell = fc.constantFrom(
      (path: string) => path,
      (path: string) => `/etcdserverpb.KV/Range/../..${path}`,
      (path: string) => `${path}?/etcdserverpb.KV/Range`,
      (path: string) => `/${path}`,
    );
    const anyCall = fc.tuple(
      fc.tuple(spell, fc.constantFrom(...OTHER_METHODS)).map(([f, path]) => f(path)),
      message,
    );
    const mixedCall = fc.tuple(fc.constantFrom(TXN.path, '/etcdserverpb.Maintenance/Alarm'), message);
    const statuses = new Set<number>();
    for (const [path, request] of await fc.sample(fc.oneof(anyCall, mixedCall), { numRuns: 3000 }))
      statuses.add(await call(path, request));
    expect(statuses).toContain(GRPC.PERMISSION_DENIED);
    expect(await describeCluster()).toEqual(before);
  });

  it('refuses a write that hides behind a read in a transaction', async () => {
    const read = [1, encodeMessage([[1, 'a']])] as const;
    const put = [
      2,
      encodeMessage([
        [1, 'a'],
        [2, 'b'],
      ]),
    ] as const;
    const nested = [4, encodeMessage([[2, encodeMessage([put])]])] as const;
    expect(await call(TXN.path, encodeMessage([[2, encodeMessage([read])]]))).toBe(GRPC.OK);
    for (const fields of [
      [[2, encodeMessage([read, put])]],
      [
        [2, encodeMessage([read])],
        [2, encodeMessage([put])],
      ],
      [
        [2, encodeMessage([read])],
        [3, encodeMessage([put])],
      ],
      [[2, encodeMessage([nested])]],
    ] as const)
      expect(await call(TXN.path, encodeMessage(fields))).toBe(GRPC.PERMISSION_DENIED);
  });

  it('serves its metrics over HTTP, but no other path', async () => {
    expect((await endpoint.httpGet('/metrics', 20_000))?.body).toContain('etcd_server_has_leader');
    for (const path of ['/v3/kv/put', '/metrics/../health', '/debug/vars'])
      expect(await endpoint.httpGet(path, 20_000)).toMatchObject({ status: 403 });
  });

  it('talks only to the services, which talk only to the host that has joined', async () => {
    const otherHosts = (key: string): Tunnel['hosts'] => [{ endpoint: etcd.endpoints[0]!, key }];
    const impostor = Object.assign(createKey(), { publicKey: servicesKey.publicKey });
    await Promise.all(
      [
        { key: createKey() },
        { key: impostor },
        { hosts: otherHosts(createKey().publicKey) },
        { hosts: otherHosts('A'.repeat(43)) },
      ].map((change) =>
        expect(
          connectEtcd({ endpoints: etcd.endpoints, tunnel: { ...tunnel, ...change } }),
        ).rejects.toMatchObject({
          code: 'etcd.job-disconnected',
        }),
      ),
    );
  });

  it('is reported as unreachable, and not as disconnected, while it is down', async () => {
    await etcd.members[0]!.stop();
    await expect(connectEtcd({ endpoints: etcd.endpoints, tunnel })).rejects.toMatchObject({
      code: 'etcd.unreachable',
    });
  });
});
