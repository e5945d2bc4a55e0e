import { createHash, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import {
  describeWith,
  EtcdCluster,
  type ForwardedControlPlane,
  requireKubeApiserver,
  startForwardedControlPlane,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { type EtcdClient } from '../client.ts';
import { connectEtcd } from '../connect-etcd.ts';
import { type EtcdConnection, type PortForward } from '../connection-settings.ts';
import { type EtcdError } from '../etcd-error.ts';
import { type Member } from '../member-types.ts';

await describeWith(requireKubeApiserver(), 'port-forwarding through an API server', (program) => {
  let etcd: EtcdCluster;
  let controlPlane: ForwardedControlPlane;
  const clients: EtcdClient[] = [];

  beforeAll(async () => {
    etcd = await EtcdCluster.start({ members: 3, tls: 'mutual' });
    controlPlane = await startForwardedControlPlane(program, etcd);
  }, 180_000);
  afterEach(async () => {
    for (const client of clients.splice(0)) client.close();
    for (const kubelet of controlPlane.kubelets) {
      kubelet.fault = undefined;
      await kubelet.listen();
    }
  });
  afterAll(async () => {
    await controlPlane.stop();
    await etcd.stop();
  });

  async function connect(
    route: Partial<PortForward> = {},
    more: Partial<EtcdConnection> = {},
  ): Promise<EtcdClient> {
    const { apiServerCa: ca, apiServerToken: token, ...tls } = controlPlane.credentials;
    const portForward = { ...controlPlane.portForward, ca, token, ...route };
    const client = await connectEtcd({ endpoints: etcd.endpoints, tls, portForward, ...more });
    clients.push(client);
    return client;
  }
  const captureError = (work: Promise<unknown>): Promise<EtcdError> =>
    work.then(
      () => Promise.reject(new Error('It did not fail.')),
      (error: unknown) => error as EtcdError,
    );
  const findMember = async (client: EtcdClient, index: number): Promise<Member> =>
    (await client.members()).find(({ name }) => name === etcd.members[index]!.name)!;
  const waitUntilAllAreClosed = (): Promise<boolean> =>
    pollUntil(
      () => controlPlane.kubelets.every(({ openConnections }) => openConnections === 0) || undefined,
      {
        intervalMs: 20,
        timeoutMs: 20_000,
        onTimeout: () => false,
      },
    );

  it("streams a snapshot through its member's kubelet, asks every member for its hash, and closes every connection", async () => {
    const client = await connect();
    for (let count = 0; count < 8; count++)
      await client.writeIf([], [{ key: Buffer.from(`large-${count}`), value: randomBytes(1_000_000) }]);
    const member = await findMember(client, 1);
    const kubelet = controlPlane.kubelets[1]!;
    const [forwardedBefore, receivedBefore] = [kubelet.forwardedBytes, client.receivedBytes];
    const parts: Buffer[] = [];
    await client.streamSnapshot(member, (blob) => void parts.push(Buffer.from(blob)));
    const snapshot = Buffer.concat(parts);
    expect(createHash('sha256').update(snapshot.subarray(0, -32)).digest()).toEqual(snapshot.subarray(-32));
    expect(kubelet.forwardedBytes - forwardedBefore).toBeGreaterThan(8_000_000);
    expect(client.receivedBytes - receivedBefore).toBeGreaterThan(8_000_000);

    const revision = await client.linearizableRevision();
    const members = await client.members();
    await Promise.all(members.map((each) => client.listLeaseIds(each)));
    const hashes = await Promise.all(members.map((each) => client.hashKV(each, revision)));
    expect(hashes.map(({ hash }) => hash)).toEqual(Array(3).fill(hashes[0]!.hash));
    expect(await client.readQuotaBytes(member)).toBe(2 * 1024 ** 3);
    client.close();
    expect(await waitUntilAllAreClosed()).toBe(true);
  });

  it('continues a watch at another member when a kubelet stops', async () => {
    const [client, writer] = [await connect(), await etcd.createClient()];
    const watch = client.watch({ from: (await client.linearizableRevision()) + 1n });
    const writeAndWait = async (key: string): Promise<void> => {
      await writer.put(key, 'value');
      for (;;)
        if ([...(await watch.next()).value!.rows].some(({ value }) => Buffer.from(value).includes(key)))
          return;
    };
    await writeAndWait('first');
    for (const [index, kubelet] of controlPlane.kubelets.entries()) {
      kubelet.stop();
      await writeAndWait(`without-${index}`);
      await kubelet.listen();
    }
    expect((await watch.return()).done).toBe(true);
  });

  it('never contacts a member without a pod, although its port is open', async () => {
    const pods = controlPlane.portForward.pods.slice(0, 2);
    for (const endpoints of [etcd.endpoints, etcd.endpoints.slice(0, 2)]) {
      const client = await connect({ pods }, { endpoints });
      expect(await captureError(client.status(await findMember(client, 2)))).toMatchObject({
        code: 'etcd.pod-missing',
        message: `${etcd.endpoints[2]!} has no pod in portForward, and is not contacted directly.`,
      });
    }
  });

  it("applies allowedEndpoints to the API server's address", async () => {
    const { server } = controlPlane.portForward;
    await connect({}, { allowedEndpoints: [new URL(server).host] });
    const allowedEndpoints = etcd.members.map(({ address }) => address);
    expect(await captureError(connect({}, { allowedEndpoints }))).toMatchObject({
      code: 'etcd.endpoint-not-allowed',
      message: `${server} is not an allowed endpoint.`,
    });
  });

  it("verifies etcd's certificate and presents its own, whatever the API server accepts", async () => {
    const { ca, cert, key } = controlPlane.credentials;
    const strangerCa = readFileSync(etcd.certificates!.stranger.ca, 'utf8');
    const findReason = async (more: Partial<EtcdConnection>): Promise<unknown> =>
      (await captureError(connect({}, more))).context['reason'];
    expect(await findReason({ tls: { ca: strangerCa, cert, key } })).toBe('unknown-ca');
    expect(await findReason({ tls: { ca } })).toBe('client-certificate-required');
    expect(await findReason({ endpoints: [`http://${etcd.members[0]!.address}`] })).toBe('tls-port');
  });

  it('says whether the certificate, the token, its permissions or the pod is wrong', async () => {
    const pods = controlPlane.portForward.pods.map((pod) => ({ ...pod, name: 'etcd-gone' }));
    const mistakes: [Partial<PortForward>, string, RegExp][] = [
      [{ ca: readFileSync(etcd.certificates!.stranger.ca, 'utf8') }, 'api-server-untrusted', /apiServerCa/],
      [{ token: 'wrong' }, 'api-server-denied', /rejects the token: Unauthorized.*apiServerToken/],
      [{ token: await controlPlane.createToken('other') }, 'api-server-denied', /get and create/s],
      [{ pods }, 'api-server-denied', /pod kube-system\/etcd-gone/],
      [
        { pods, token: controlPlane.apiserver.adminToken },
        'pod-missing',
        /not find the pod kube-system\/etcd-gone/,
      ],
    ];
    for (const [mistake, code, text] of mistakes) {
      const error = await captureError(connect(mistake, { endpoints: etcd.endpoints.slice(0, 1) }));
      expect([error.code, `${error.message} ${error.advice!}`]).toEqual([
        `etcd.${code}`,
        expect.stringMatching(text),
      ]);
    }
  });

  it.each(['stop', 'hang', 401, 500] as const)(
    "names the kubelet and its pod if the kubelet's fault is %s",
    async (fault) => {
      const kubelet = controlPlane.kubelets[2]!;
      if (fault === 'stop') kubelet.stop();
      else kubelet.fault = fault;
      const client = await connect({}, { onlyEndpoints: true });
      expect(await captureError(client.status(await findMember(client, 2)))).toMatchObject({
        code: 'etcd.kubelet-unreachable',
        message: expect.stringContaining(
          `the kubelet of the pod kube-system/etcd-${etcd.members[2]!.name}`,
        ) as string,
      });
    },
  );

  it('tells a stopped member from a lost quorum and from a stopped API server', async () => {
    await etcd.members[2]!.kill();
    await etcd.waitForLeaderIndex();
    const client = await connect({}, { dialTimeoutMs: 30_000 });
    expect(await captureError(client.status(await findMember(client, 2)))).toMatchObject({
      code: 'etcd.unreachable',
      message: expect.stringContaining('the kubelet answers, but nothing listens') as string,
    });

    await etcd.members[1]!.kill();
    const advice = expect.stringContaining('`etcd-kloset recover`') as string;
    const { server } = controlPlane.portForward;
    expect(await captureError(connect())).toMatchObject({
      code: 'etcd.api-server-without-etcd',
      message: `The API server ${server} reports that it cannot read from etcd, so it forwards no connection.`,
      advice,
    });

    await controlPlane.apiserver.stop();
    expect(await captureError(connect())).toMatchObject({
      code: 'etcd.api-server-unreachable',
      message: expect.stringContaining(`The API server ${server} does not answer: `) as string,
      advice,
    });
  });
});
