import {
  chunkName,
  type Cluster,
  clusterByName,
  createCredentialRing,
  decodeRowsPayload,
  issueWriterCredential,
  listSegments,
  newTimestampedId,
  openChunk,
  putSegment,
  readSegment,
} from '@etcd-kloset/kloset';
import { joinSegmentsNow } from '@etcd-kloset/kloset/testing';
import { makeTestStore, encodeRow, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { reencryptChangeLog } from './reencrypt-change-log.ts';

describe('the change log in a store with other keys', () => {
  let [from, to]: TestStore[] = [];
  beforeAll(async () => {
    [from, to] = [await makeTestStore(), await makeTestStore()];
  });
  afterAll(async () => {
    await from!.remove();
    await to!.remove();
  });

  async function collectRows(cluster: Cluster, id: string): Promise<unknown> {
    const { chunk, digest, epoch: _epoch, last, ...head } = await readSegment(cluster, id);
    const { ring, id: folder } = cluster;
    const keys = { store: ring.store, cluster: folder };
    const name = chunkName(folder, digest);
    const opened = openChunk(chunk, (epoch) => ring.dataPrivateKey(epoch), keys, name);
    const rows = decodeRowsPayload(opened.decryptIndex(), opened.decryptValues());
    const plain = Array.from({ length: rows.count }, (_, row) => {
      const bytes = Buffer.alloc(rows.boltRowSize(row));
      rows.writeBoltRow(row, bytes, 0);
      return bytes.toString('base64');
    });
    return { ...head, plain, hasLast: last !== undefined };
  }

  it('has the same ids, times and rows, and is copied only once', async () => {
    const follow = async (after: number): Promise<string> => {
      const written = [
        { main: after + 1, key: 'a', value: `${after}` },
        { main: after + 2, key: 'b', value: undefined },
      ].map(encodeRow);
      const rows = {
        bytes: Buffer.concat(written.flat()),
        lengths: Uint32Array.from(written, ([key, value]) => key.length + value.length),
        tombstones: Uint8Array.of(0, 1),
      };
      const stretch = { etcdCluster: 'c', after, to: after + 2, times: [[after + 2, 1_800_000_000]] };
      return putSegment(from!.cluster, stretch as Parameters<typeof putSegment>[1], rows, new Date());
    };
    const ids = [await follow(1), await follow(3)];
    await joinSegmentsNow(from!.cluster);
    ids.push(await follow(5));
    const writer = createCredentialRing(issueWriterCredential(to!.bundle));
    const target = clusterByName(to!.cluster.store, writer, 'prod');
    const snapshots = [newTimestampedId(new Date())];
    expect(await reencryptChangeLog(from!.cluster, target, snapshots, { dryRun: true })).toMatchObject({
      objects: 3,
    });
    expect(await reencryptChangeLog(from!.cluster, target, snapshots)).toMatchObject({ objects: 3 });
    expect((await listSegments(target)).map(({ id }) => id)).toEqual(ids.sort());
    for (const id of ids)
      expect(await collectRows(to!.cluster, id)).toEqual(await collectRows(from!.cluster, id));
    expect(await reencryptChangeLog(from!.cluster, target, snapshots)).toMatchObject({ objects: 0 });
  });
});
