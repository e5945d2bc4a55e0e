import { once } from 'node:events';
import { connect, createServer, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo } from 'node:net';
import { type EtcdConnection } from '@etcd-kloset/etcd';
import { describeWith, EtcdCluster, requireEtcd, reserveFreePorts } from '@etcd-kloset/testing';
import { probeAndDiagnose } from './probe-cluster.ts';

/** Starts a gateway that forwards gRPC calls to a member, and denies one method. */
async function startGateway(
  memberUrl: string,
  deniedMethod: string,
): Promise<{ url: string; close(): void }> {
  const member = connect(memberUrl);
  const server = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => undefined);
    if (headers[':path']?.endsWith(`/${deniedMethod}`) === true) {
      const status = { 'grpc-status': '7', 'grpc-message': 'permission denied' };
      stream.respond({ ':status': 200, 'content-type': 'application/grpc', ...status }, { endStream: true });
      return;
    }
    const call = member.request(headers).on('error', () => undefined);
    let trailers = {};
    call.on('trailers', (received: object) => (trailers = received));
    call.on('response', (response) => {
      if (stream.destroyed) return;
      const hasBody = response['grpc-status'] === undefined;
      stream.respond(response, { waitForTrailers: hasBody, endStream: !hasBody });
      if (hasBody) call.pipe(stream);
    });
    stream.on('wantTrailers', () => stream.sendTrailers(trailers)).pipe(call);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close() {
      member.destroy();
      server.close();
    },
  };
}

await describeWith(requireEtcd(), 'the connection test', () => {
  let etcd: EtcdCluster;
  beforeAll(async () => {
    etcd = await EtcdCluster.start({ members: 3 });
  });
  afterAll(() => etcd.stop());

  const diagnose = async (connection: EtcdConnection, followSeconds?: number) =>
    (await probeAndDiagnose(() => Promise.resolve(connection), { followSeconds })).diagnosis;

  async function diagnoseBehindGateways(deniedMethod: string, followSeconds?: number) {
    const gateways = await Promise.all(etcd.endpoints.map((url) => startGateway(url, deniedMethod)));
    try {
      return await diagnose(
        { endpoints: gateways.map(({ url }) => url), onlyEndpoints: true },
        followSeconds,
      );
    } finally {
      for (const gateway of gateways) gateway.close();
    }
  }

  it('finds nothing in a cluster that can be verified and followed', async () => {
    expect(await diagnose({ endpoints: etcd.endpoints }, 10)).toBeUndefined();
  });

  it('names each endpoint that fails, although the others reach every member', async () => {
    const closed = (await reserveFreePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const diagnosis = await diagnose({ endpoints: [...etcd.endpoints, ...closed] });
    expect(diagnosis).toMatchObject({ severity: 'warning', field: 'endpoints' });
    expect(diagnosis!.message.match(/(?<=The endpoint )\S+(?= failed)/g)).toEqual(closed);
  });

  it.each([
    ['none', 'proof'],
    ['source', 'proof'],
    ['all', undefined],
  ] as const)('judges the setting proof: %s', async (proof, field) => {
    const { diagnosis } = await probeAndDiagnose(() => Promise.resolve({ endpoints: etcd.endpoints }), {
      proof,
    });
    expect(diagnosis?.field).toBe(field);
  });

  it('reports that the members refuse their hashes', async () => {
    expect(await diagnoseBehindGateways('HashKV')).toMatchObject({
      severity: 'warning',
      code: 'etcd.permission-denied',
      message: expect.stringMatching(
        /^No backup can be verified, because 3 of 3 .* denies permission/,
      ) as string,
    });
  });

  it('reports a refused watch only if continuous backup is requested', async () => {
    expect(await diagnoseBehindGateways('Watch')).toBeUndefined();
    expect(await diagnoseBehindGateways('Watch', 10)).toMatchObject({
      severity: 'warning',
      field: 'followSeconds',
      message: expect.stringMatching(/^Continuous backup would fail: .* denies permission/) as string,
    });
  });

  it.each([
    [1, /^No backup can be verified, because 2 of 3 /],
    [2, /^The member \S+ cannot take part/],
  ])('says whether %d reachable members of three are enough', async (count, message) => {
    const diagnosis = await diagnose({ endpoints: etcd.endpoints.slice(0, count), onlyEndpoints: true });
    expect(diagnosis).toMatchObject({
      field: 'endpoints',
      message: expect.stringMatching(message) as string,
    });
  });
});
