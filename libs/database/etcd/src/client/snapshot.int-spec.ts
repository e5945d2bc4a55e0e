import { createHash } from 'node:crypto';
import http2 from 'node:http2';
import { type AddressInfo } from 'node:net';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { jest } from '@jest/globals';
import { fastForward, freezeTimers } from '../spec-support/fake-timers.ts';
import { type EtcdClient } from './client.ts';
import { connectEtcd } from './connect-etcd.ts';
import { type Member } from './member-types.ts';
import { Endpoint } from './endpoint.ts';
import { parseEndpoint } from './endpoint-address.ts';
import { CHECKSUM_BYTES, readSnapshot, SNAPSHOT_PATH, type SnapshotStart } from './snapshot-stream.ts';
import { type GrpcStatus, PREFIX_BYTES } from './grpc/call.ts';
import { encodeMessage, type FieldValue } from './wire/protobuf.ts';

const LIMIT_MS = 300_000;
/** More than can be in flight to a paused reader: the 16 MiB window plus the socket buffers. */
const DATABASE_BYTES = 48 * 1024 * 1024;
/** Measured on fake timers, because a busy machine could stall a healthy member for longer. */
const STALL_MS = 5000;

afterEach(() => void jest.useRealTimers());

for (const tls of [undefined, 'server'] as const) {
  await describeWith(requireEtcd(), `the snapshot of a member${tls === undefined ? '' : ' over TLS'}`, () => {
    let cluster: EtcdCluster;
    let client: EtcdClient;
    let member: Member;

    beforeAll(async () => {
      cluster = await EtcdCluster.start({ tls });
      const filler = await cluster.createClient();
      const value = Buffer.alloc(1024 * 1024, 'etcd');
      for (let key = 0; key < DATABASE_BYTES / value.length; key++) await filler.put(`/app/${key}`, value);
      client = await connectEtcd({
        endpoints: cluster.endpoints,
        tls: tls && { caFile: cluster.certificates!.ca },
      });
      [member] = (await client.members()) as [Member];
    });

    afterAll(async () => {
      client.close();
      await cluster.stop();
    });

    /** A sink that accepts one blob and then pauses the stream until `open` is called. */
    function gate(): { sink: () => Promise<void> | undefined; reached: Promise<void>; open: () => void } {
      const reached = Promise.withResolvers<undefined>();
      const opened = Promise.withResolvers<undefined>();
      let first = true;
      return {
        sink: () => {
          if (!first) return undefined;
          first = false;
          reached.resolve(undefined);
          return opened.promise;
        },
        reached: reached.promise,
        open: () => opened.resolve(undefined),
      };
    }

    it('is passed on with the SHA-256 of the file at its end', async () => {
      const blobs: Uint8Array[] = [];
      let start: SnapshotStart | undefined;
      const result = await client.streamSnapshot(member, (blob) => void blobs.push(blob), {
        onStart: (announced) => void (start = announced),
      });
      const stream = Buffer.concat(blobs);
      expect(result).toEqual({ bytes: stream.length, storageVersion: '' });
      expect(start).toEqual(result);
      expect(stream.length % 512).toBe(CHECKSUM_BYTES);
      const file = stream.subarray(0, -CHECKSUM_BYTES);
      expect(file.length).toBe((await client.status(member)).dbSize);
      expect(createHash('sha256').update(file).digest()).toEqual(stream.subarray(-CHECKSUM_BYTES));
    });

    // These behaviours do not depend on TLS, so each test runs in only one of the two modes.
    if (tls === undefined) {
      it('waits for a slow sink and does not treat that as a stall', async () => {
        let busy = 0;
        let most = 0;
        let blobs = 0;
        let bytes = 0;
        const dawdle = async (): Promise<void> => {
          // The stream is paused only after the reader has received this promise.
          await Promise.resolve();
          jest.advanceTimersByTime(3 * STALL_MS);
        };
        const slow = async (blob: Uint8Array): Promise<void> => {
          most = Math.max(most, ++busy);
          await (blobs++ === 10 ? dawdle() : undefined);
          bytes += blob.length;
          busy--;
        };
        freezeTimers();
        const result = await client.streamSnapshot(member, slow, {
          stallTimeoutMs: STALL_MS,
          onStart: dawdle,
        });
        expect(most).toBe(1);
        expect(bytes).toBe(result.bytes);
      });

      it('ends with the error of its sink, thrown or rejected', async () => {
        const full = new Error('disk full');
        const throwing = (): void => {
          throw full;
        };
        await expect(client.streamSnapshot(member, throwing)).rejects.toBe(full);
        await expect(client.streamSnapshot(member, () => Promise.reject(full))).rejects.toBe(full);
        await expect(client.streamSnapshot(member, () => undefined, { onStart: throwing })).rejects.toBe(
          full,
        );
      });

      it('ends when it is cancelled, before it begins and in the middle', async () => {
        const aborted = { signal: AbortSignal.abort() };
        await expect(client.streamSnapshot(member, () => undefined, aborted)).rejects.toMatchObject({
          code: 'etcd.cancelled',
        });
        const controller = new AbortController();
        const { sink, reached } = gate();
        const snapshot = client.streamSnapshot(member, sink, { signal: controller.signal });
        await Promise.all([
          expect(snapshot).rejects.toMatchObject({ code: 'etcd.cancelled', retryable: false }),
          reached.then(() => controller.abort()),
        ]);
      });

      it('fails as stalled if the member freezes midway', async () => {
        const { sink, reached, open } = gate();
        freezeTimers();
        const snapshot = client.streamSnapshot(member, sink, { stallTimeoutMs: STALL_MS });
        await reached;
        cluster.members[0]!.pause();
        try {
          open();
          await expect(fastForward(snapshot)).rejects.toMatchObject({
            code: 'etcd.stalled',
            retryable: true,
          });
        } finally {
          cluster.members[0]!.resume();
        }
      });
      return;
    }

    it('fails with a retryable error if the member dies midway, and succeeds after its restart', async () => {
      const { sink, reached, open } = gate();
      const snapshot = client.streamSnapshot(member, sink);
      await reached;
      const failed = expect(snapshot).rejects.toMatchObject({
        code: 'etcd.snapshot-failed',
        retryable: true,
        message: expect.stringMatching(/^The snapshot stream was interrupted after \d+ bytes: /) as string,
      });
      await cluster.members[0]!.kill();
      open();
      await failed;
      await expect(client.status(member)).rejects.toMatchObject({
        code: 'etcd.unreachable',
        retryable: true,
      });
      await cluster.members[0]!.start();
      await expect(client.streamSnapshot(member, () => undefined)).resolves.toMatchObject({
        storageVersion: '',
      });
    });
  });
}

describe('the snapshot stream of a faulty server', () => {
  const server = http2.createServer();
  let endpoint: Endpoint;
  /** Returns the data that the server sends in each round, or undefined to end the stream. */
  let sends: (round: number) => Buffer | undefined;

  /** Encodes a message with its gRPC prefix. */
  function message(...fields: [number, FieldValue][]): Buffer {
    const encoded = encodeMessage(fields);
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(encoded.length, 1);
    return Buffer.concat([prefix, encoded]);
  }

  beforeAll(async () => {
    server.on('stream', (stream: http2.ServerHttp2Stream) => {
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      stream.on('error', () => undefined);
      let round = 0;
      const next = (): void => {
        if (stream.destroyed) return;
        const sent = sends(round++);
        if (sent === undefined) {
          stream.end();
        } else {
          stream.write(sent);
          setImmediate(next);
        }
      };
      next();
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;
    endpoint = new Endpoint(parseEndpoint(`127.0.0.1:${port}`), {
      tls: undefined,
      dialTimeoutMs: LIMIT_MS,
      commandTimeoutMs: LIMIT_MS,
      signal: new AbortController().signal,
    });
  });

  afterAll(() => {
    endpoint.close();
    server.close();
  });

  beforeEach(freezeTimers);

  async function read(): Promise<unknown> {
    const call = await endpoint.startStreamingCall(SNAPSHOT_PATH, Buffer.alloc(0), {});
    const describe = (status: GrpcStatus) => endpoint.toEtcdError(status);
    const options = { stallTimeoutMs: STALL_MS };
    return readSnapshot({ ...call, endpoint: 'e:1', statusToError: describe }, () => undefined, options);
  }

  it('fails as stalled if it contains only empty blobs', async () => {
    const page = message([2, 1_000_000n], [3, Buffer.alloc(4096)]);
    sends = (round) => (round === 0 ? page : message([2, 1_000_000n]));
    await expect(fastForward(read())).rejects.toMatchObject({
      code: 'etcd.stalled',
      context: { received: 4096 },
    });
  });

  it('is an error when it ends without the bytes that were announced', async () => {
    const last = message([3, Buffer.alloc(4096)]);
    sends = (round) => (round === 0 ? last : undefined);
    await expect(read()).rejects.toMatchObject({
      code: 'etcd.snapshot-failed',
      retryable: true,
      message: 'e:1 ended its snapshot after 4096 bytes of 4128.',
    });
    sends = () => undefined;
    await expect(read()).rejects.toMatchObject({ code: 'etcd.snapshot-failed', context: { received: 0 } });
  });

  it('is an error when it cannot be decoded', async () => {
    sends = () => Buffer.alloc(100, 0xff);
    await expect(read()).rejects.toMatchObject({ code: 'etcd.bad-response' });
  });
});
