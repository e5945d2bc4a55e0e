import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdError } from './etcd-error.ts';
import { GRPC, type GrpcStatus } from './grpc/call.ts';
import { type WatchCall, watchMember, type WatchOptions } from './watch-member.ts';
import { encodeMessage, type FieldValue } from './wire/protobuf.ts';

type Fields = [number, FieldValue][];

/** Encodes a watch response from a member at `revision`, with its gRPC prefix. */
function message(revision: bigint, ...fields: Fields): Buffer {
  const encoded = encodeMessage([[1, encodeMessage([[3, revision]])], ...fields]);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(encoded.length, 1);
  return Buffer.concat([prefix, encoded]);
}

function put(key: string, revision: bigint): [number, FieldValue] {
  const keyValue = encodeMessage([
    [1, key],
    [3, revision],
  ]);
  return [11, encodeMessage([[2, keyValue]])];
}

const CREATED: [number, FieldValue] = [3, true];
const FRAGMENT: [number, FieldValue] = [7, true];

/** Watches a fake member that sends these messages and then either disconnects or hangs. */
async function watch(
  messages: readonly Buffer[],
  options: WatchOptions & { readonly hangs?: boolean; readonly clusterRevision?: bigint },
): Promise<{ reported: [bigint, number][]; error: unknown }> {
  const { hangs = false, clusterRevision = 100n, ...rest } = options;
  const ended = Promise.withResolvers<GrpcStatus>();
  async function* answer(): AsyncGenerator<Buffer> {
    yield* messages;
    if (hangs) await ended.promise;
    else ended.resolve({ code: GRPC.UNAVAILABLE, details: 'gone' });
  }
  const call: WatchCall = {
    endpoint: 'e:1',
    answer: answer(),
    status: ended.promise,
    cancel: () => ended.resolve({ code: GRPC.CANCELLED, details: 'given up' }),
    statusToError: ({ details }) => new EtcdError('etcd.failed', details),
    revision: clusterRevision,
    probes: {
      probeWatchedMember: () => Promise.resolve(true),
      listOtherVoterProbes: () => [],
      abandonWatchedMember: () => undefined,
    },
  };
  const reported: [bigint, number][] = [];
  const revisionNow = () => Promise.resolve(clusterRevision);
  try {
    for await (const { revision, rows } of watchMember(() => Promise.resolve(call), revisionNow, rest)) {
      reported.push([revision, rows.length]);
    }
  } catch (error) {
    return { reported, error };
  }
  throw new Error('the watch ended without an error');
}

describe('a watch of one member', () => {
  it('yields each revision once it is complete, even if it spans several messages', async () => {
    const { reported, error } = await watch(
      [
        message(9n, CREATED),
        // The watch also requests revision 4, the one before `from`.
        message(9n, FRAGMENT, put('a', 4n), put('a', 5n), put('b', 5n)),
        message(9n, FRAGMENT, put('c', 5n)),
        message(9n, put('d', 5n), put('a', 6n), put('a', 7n)),
        message(9n),
        message(10n, FRAGMENT, put('a', 8n)),
      ],
      { from: 5n },
    );
    expect(reported).toEqual([
      [5n, 4],
      [6n, 1],
      [7n, 1],
      [9n, 0],
    ]);
    expect(error).toMatchObject({ message: 'gone' });
  });

  it.each([
    ['when it delivers no newer revisions', 7n, [message(6n, put('a', 6n))]],
    ['when it stops in the middle of a backlog', 9n, [message(9n, put('a', 6n))]],
    ['when it is itself behind the cluster', 9n, [message(8n, put('a', 6n))]],
  ])('gives up a member %s', async (_, clusterRevision, messages) => {
    const options = { from: 6n, hangs: true, lagTimeoutMs: 20, clusterRevision };
    const { reported, error } = await watch(messages, options);
    expect(reported).toEqual([[6n, 1]]);
    expect(error).toMatchObject({ code: 'etcd.stalled', retryable: true });
  });

  it('keeps waiting on a member that is up to date', async () => {
    const controller = new AbortController();
    const options = { from: 6n, hangs: true, lagTimeoutMs: 20, clusterRevision: 6n };
    const watched = watch([message(6n, put('a', 6n))], { ...options, signal: controller.signal });
    await sleep(200);
    controller.abort();
    expect((await watched).error).toMatchObject({ message: 'given up' });
  });

  it("reports the cluster's revision unless that has gone backwards", async () => {
    const controller = new AbortController();
    const reported: bigint[] = [];
    const onClusterRevision = (revision: bigint): void => {
      reported.push(revision);
      if (reported.length === 2) controller.abort();
    };
    const options = { from: 6n, hangs: true, lagTimeoutMs: 10, onClusterRevision };
    await watch([message(7n, put('a', 6n))], { ...options, clusterRevision: 6n, signal: controller.signal });
    expect(reported).toEqual([6n, 6n]);
    const other = new AbortController();
    setTimeout(() => other.abort(), 100);
    await watch([message(7n, put('a', 6n))], { ...options, clusterRevision: 4n, signal: other.signal });
    expect(reported).toHaveLength(2);
  });

  it('fails if the previous revision has different changes than before', async () => {
    const keyValue = (key: string): Uint8Array =>
      encodeMessage([
        [1, key],
        [3, 4n],
      ]);
    const toRow = (key: string): { value: Uint8Array } => ({ value: keyValue(key) });
    const deletion = encodeMessage([
      [1, 1n],
      [2, keyValue('d')],
    ]);
    const messages = [message(9n, put('b', 4n), [11, deletion], put('a', 5n))];
    // Some releases omit deletions in that revision.
    const same = await watch(messages, { from: 5n, before: ['a', 'b', 'c', 'd'].map(toRow) });
    expect(same).toMatchObject({ reported: [[5n, 1]], error: { message: 'gone' } });
    const asInRows = [toRow('b'), { value: encodeMessage([[1, 'd']]) }];
    expect(await watch(messages, { from: 5n, before: asInRows })).toMatchObject({ reported: [[5n, 1]] });
    for (const before of [['b'], ['d', 'b'], []]) {
      const other = await watch(messages, { from: 5n, before: before.map(toRow) });
      expect(other).toMatchObject({ reported: [], error: { code: 'etcd.restored' } });
    }
  });

  it('fails with the cancel reason from the member', async () => {
    const { error } = await watch([message(9n, CREATED, [4, true], [6, 'etcdserver: no'])], { from: 5n });
    expect(error).toMatchObject({ message: 'etcdserver: no' });
  });
});
