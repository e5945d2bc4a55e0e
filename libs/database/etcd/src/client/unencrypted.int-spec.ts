import { generateKeyPairSync } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type CertificateFiles, describeWith, EtcdCluster, requireEtcd, ROOT } from '@etcd-kloset/testing';
import { respondWithMessages, respondWithStatus, FakeMember } from '../spec-support/fake-member.ts';
import { rankSnapshotSources } from './choose-members.ts';
import { type EtcdClient } from './client.ts';
import { connectEtcd } from './connect-etcd.ts';
import { type Member } from './member-types.ts';
import { type EtcdConnection } from './connection-settings.ts';
import { GRPC } from './grpc/call.ts';
import { type RankedMember } from './rank-members.ts';
import { STATUS } from './wire/messages.ts';
import { encodeMessage } from './wire/protobuf.ts';

const LIMIT_MS = 300_000;
const refuseToken = respondWithStatus(GRPC.UNAUTHENTICATED, 'etcdserver: invalid auth token');

await describeWith(requireEtcd(), 'a cluster with TLS, users and tokens', () => {
  let cluster: EtcdCluster;
  let folder: string;
  const clients: EtcdClient[] = [];
  const falseMembers: FakeMember[] = [];

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-tokens-'));
    cluster = await EtcdCluster.start({ members: 2, tls: 'server', auth: true });
  });

  afterEach(async () => {
    for (const client of clients.splice(0)) client.close();
    await Promise.all(falseMembers.splice(0).map((each) => each.close()));
  });

  afterAll(async () => {
    await cluster.stop();
    await rm(folder, { recursive: true });
  });

  async function connect(connection: Partial<EtcdConnection> = {}): Promise<EtcdClient> {
    const client = await connectEtcd({
      endpoints: [cluster.endpoints[0]!],
      tls: { caFile: cluster.certificates!.ca },
      auth: { user: ROOT.name, password: ROOT.password },
      dialTimeoutMs: LIMIT_MS,
      commandTimeoutMs: LIMIT_MS,
      ...connection,
    });
    clients.push(client);
    return client;
  }

  async function listen(tls?: CertificateFiles): Promise<FakeMember> {
    const listener = await FakeMember.start(refuseToken, tls);
    falseMembers.push(listener);
    return listener;
  }

  /** Restarts the second member with another advertised URL and waits until the member list shows it. */
  async function advertise(client: EtcdClient, url: string, ...flags: string[]): Promise<Member> {
    const [, second] = cluster.members;
    await second!.stop();
    await second!.start({ extraFlags: [`--advertise-client-urls=${url}`, ...flags] });
    for (;;) {
      const found = (await client.members()).find(({ name }) => name === second!.name)!;
      if (found.clientUrls.toSorted().join(',') === url) return found;
      await sleep(20);
    }
  }

  it('gets no unencrypted request at an advertised http:// URL', async () => {
    const listener = await listen();
    const client = await connect();
    const member = await advertise(client, listener.url);
    const [status, hash, snapshot, ranked] = await Promise.allSettled([
      client.status(member),
      client.hashKV(member, 1n),
      client.streamSnapshot(member, () => undefined),
      rankSnapshotSources(client),
    ]);
    expect(listener.calls).toEqual([]);
    for (const { reason } of [status, hash, snapshot] as PromiseRejectedResult[]) {
      expect(reason).toMatchObject({ code: 'etcd.tls', message: leftAlone(listener.url) });
    }
    const [, last] = (ranked as PromiseFulfilledResult<RankedMember[]>).value;
    expect(last).toMatchObject({
      member: { id: member.id },
      exclusionReason: expect.stringContaining(leftAlone(listener.url)) as string,
    });
  });

  it('is fully usable if a TLS member advertises http:// by mistake', async () => {
    const client = await connect();
    const [, second] = cluster.members;
    const member = await advertise(client, `http://${second!.address}`);
    expect(await client.status(member)).toMatchObject({ endpoint: second!.endpoint });
    await client.streamSnapshot(member, () => undefined);
  });

  it('has a member without TLS skipped unless its URL is given explicitly', async () => {
    const client = await connect();
    const [, second] = cluster.members;
    const plain = `http://${second!.address}`;
    const member = await advertise(client, plain, `--listen-client-urls=${plain}`);
    await expect(client.hashKV(member, 1n)).rejects.toMatchObject({
      message: leftAlone(plain),
      advice: expect.stringContaining('--advertise-client-urls') as string,
    });
    // Listing the URL as an endpoint is an explicit opt-in.
    const both = await connect({ endpoints: [cluster.endpoints[0]!, plain] });
    expect(await both.status(member)).toMatchObject({ endpoint: plain });
  });

  it('gets the password only at the given endpoints', async () => {
    const listener = await listen(cluster.certificates!.server);
    const client = await connect();
    const member = await advertise(client, listener.url);
    await expect(client.status(member)).rejects.toMatchObject({ code: 'etcd.auth', retryable: true });
    expect(listener.calls.length).toBeGreaterThan(0);
    for (const { path, body } of listener.calls) {
      expect(path).toBe(STATUS.path);
      expect(body.includes(ROOT.password)).toBe(false);
    }
  });

  it('gets the password at a TLS endpoint, even if a plain one is listed first', async () => {
    const { clusterId } = await connect();
    const header = encodeMessage([
      [1, BigInt(`0x${clusterId}`)],
      [2, 1n],
    ]);
    const answerStatus = respondWithMessages(encodeMessage([[1, header]]));
    const listener = await FakeMember.start((stream, call) =>
      (call.path === STATUS.path ? answerStatus : refuseToken)(stream, call),
    );
    falseMembers.push(listener);
    const client = await connect({ endpoints: [listener.url, cluster.endpoints[0]!] });
    expect(client.isAuthenticated).toBe(true);
    expect(listener.calls.map(({ path }) => path)).toEqual([STATUS.path]);
  });

  /** The second member is not among the given endpoints. */
  async function readAfterRestart(...extraFlags: string[]): Promise<void> {
    const client = await connect();
    const [, second] = cluster.members;
    const member = await advertise(client, second!.endpoint, ...extraFlags);
    await client.hashKV(member, 1n);
    await second!.kill();
    await second!.start({ extraFlags });
    await client.hashKV(member, 1n);
    await client.streamSnapshot(member, () => undefined);
  }

  it('gets a new token for a restarted member that is not among the given endpoints', () =>
    readAfterRestart());

  it('is usable if a member also advertises a Unix socket', async () => {
    const client = await connect();
    const [, second] = cluster.members;
    const socket = 'unix://member-2.sock:1';
    const member = await advertise(client, `${second!.endpoint},${socket}`);
    expect(await client.status(member)).toMatchObject({ endpoint: second!.endpoint });
    const local = await advertise(client, socket);
    const other = await connect();
    await expect(other.status(local)).rejects.toMatchObject({ code: 'etcd.unreachable' });
  });

  it('is usable with JWT tokens, which survive restarts', async () => {
    const extraFlags = [await jwtFlag(folder)];
    await Promise.all(cluster.members.map((member) => member.stop()));
    await Promise.all(cluster.members.map((member) => member.start({ extraFlags })));
    await readAfterRestart(...extraFlags);
  });
});

describe('an endpoint without a scheme, beside one with https://', () => {
  it('gets no unencrypted request', async () => {
    const listener = await FakeMember.start(refuseToken);
    const endpoints = ['https://127.0.0.1:1', new URL(listener.url).host];
    const auth = { user: ROOT.name, password: ROOT.password };
    await expect(connectEtcd({ endpoints, auth })).rejects.toMatchObject({
      failures: [{}, { context: { reason: 'plain-port' } }],
    });
    expect(listener.calls).toEqual([]);
    await listener.close();
  });
});

function leftAlone(url: string): string {
  return `${url} answers without TLS, and is not used because the given endpoints use TLS.`;
}

/** Generates a key pair and returns the etcd flag that enables JWT tokens with it. */
async function jwtFlag(folder: string): Promise<string> {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
  const [open, secret] = [path.join(folder, 'public.pem'), path.join(folder, 'private.pem')];
  await Promise.all([writeFile(open, publicKey), writeFile(secret, privateKey)]);
  return `--auth-token=jwt,pub-key=${open},priv-key=${secret},sign-method=RS256,ttl=10m`;
}
