import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { openStorage } from '@etcd-kloset/storage';
import { newStore } from '../testing/new-store.ts';
import { damages, parseOrReject } from '../spec-support/malformed-bytes.ts';
import { newTimestampedId } from '../format/object-names.ts';
import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import {
  buildMergedObject,
  verifyAndListMergedSegments,
  listUnverifiedMergedSegments,
} from './joined-segments.ts';

const BEGIN = Date.parse('2026-06-01T00:00:00Z');
const bytes = fc.uint8Array({ maxLength: 40 });
const stretches = fc
  .array(
    fc.record({
      arrived: fc.nat({ max: 1e9 }),
      epoch: fc.integer({ min: 1, max: 9 }),
      head: bytes,
      chunk: bytes,
    }),
    {
      minLength: 1,
      maxLength: 12,
    },
  )
  .map((all) =>
    all.map((each, at) => ({
      ...each,
      id: newTimestampedId(new Date(BEGIN + at * 1000)),
      arrived: new Date(BEGIN + each.arrived),
    })),
  );

describe('a merged object', () => {
  let folder: string;
  let cluster: Cluster;
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'kloset-joined-'));
    const storage = await openStorage(folder);
    const { store, ring } = await newStore(storage);
    cluster = clusterByName(store, ring, 'prod');
    await storage.close();
  });
  afterAll(() => rm(folder, { recursive: true }));

  it('returns the segments that were merged into it', async () => {
    await fc.assert(
      fc.property(stretches, (all) => {
        const { id, parts } = buildMergedObject(cluster, all);
        const object = Buffer.concat(parts);
        const found = verifyAndListMergedSegments(cluster, id, object).segments;
        expect(
          found.map(({ offset, size, head, ...each }) => ({
            ...each,
            head: new Uint8Array(head),
            chunk: new Uint8Array(object.subarray(offset, offset + size)),
          })),
        ).toEqual(all.map((each) => ({ ...each })));
      }),
    );
  });

  it('is refused if its headers are corrupt, or if it was renamed', async () => {
    await fc.assert(
      fc.property(stretches, damages, (all, damage) => {
        const { id, parts } = buildMergedObject(cluster, all);
        const beginning = Buffer.concat(parts.slice(0, 2));
        const other = damage(beginning);
        const read = parseOrReject(() => verifyAndListMergedSegments(cluster, id, other));
        parseOrReject(() => listUnverifiedMergedSegments(other, 'x'));
        // The bytes after the signature are not checked here.
        const isSame = Buffer.compare(beginning, other.subarray(0, beginning.length)) === 0;
        expect(read instanceof Error).toBe(!isSame);
        const renamed = id.replace(/.{8}-joined$/, '00000000-joined');
        expect(parseOrReject(() => verifyAndListMergedSegments(cluster, renamed, beginning))).toMatchObject({
          code: 'seal.not-the-keeper',
        });
      }),
    );
  });
});
