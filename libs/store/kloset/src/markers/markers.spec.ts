import { damageObject, flipBit } from '../check/testing/damage.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { markerName } from '../format/object-names.ts';
import {
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
} from '../keys/credential.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { clusterByName, type Cluster, listClusterObjects } from '../cluster/cluster-folder.ts';
import { putMarkerUnlessValidExists, putReport, readMarker, readValidMarkers } from './markers.ts';

let test: TestStore;
let cluster: Cluster;
beforeEach(async () => {
  test = await makeTestStore();
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

const now = new Date('2026-11-24T19:31:45.123Z');
const [id, other] = ['20261124t193145123z-9f86d081', '20261124t193145123z-9f86d082'];

describe('a marker', () => {
  it('is written with the maintenance key and can be read with any key of the cluster', async () => {
    const maintenanceCluster = {
      ...cluster,
      ring: createCredentialRing(issueMaintenanceCredential(test.bundle)),
    };
    expect(
      await putMarkerUnlessValidExists(maintenanceCluster, 'forgotten', id, { why: 'beyond 7 days' }, now),
    ).toBe('created');
    const writer = { ...cluster, ring: createCredentialRing(issueWriterCredential(test.bundle, 'prod')) };
    for (const reader of [cluster, maintenanceCluster, writer]) {
      expect(await readMarker(reader, 'forgotten', id)).toEqual({
        epoch: 1,
        time: now.toISOString(),
        why: 'beyond 7 days',
      });
    }
    expect((await listClusterObjects(cluster)).markers.forgotten).toEqual([id]);
    expect(await putMarkerUnlessValidExists(maintenanceCluster, 'forgotten', id, {}, now)).toBe('exists');
  });

  it('cannot be written with a writer key', async () => {
    const writer = { ...cluster, ring: createCredentialRing(issueWriterCredential(test.bundle)) };
    expect(await captureErrorCode(() => putMarkerUnlessValidExists(writer, 'forgotten', id, {}, now))).toBe(
      'key.needs-keeper',
    );
  });

  it('is invalid when copied to another snapshot, cluster or kind', async () => {
    await putMarkerUnlessValidExists(cluster, 'pinned', id, {}, now);
    const bytes = await test.storage.get(markerName(cluster.id, 'pinned', id));
    const elsewhere = clusterByName(test.store, test.ring, 'other');
    await test.storage.put(markerName(cluster.id, 'pinned', other), bytes);
    await test.storage.put(markerName(cluster.id, 'forgotten', id), bytes);
    await test.storage.put(markerName(elsewhere.id, 'pinned', id), bytes);
    for (const read of [
      () => readMarker(cluster, 'pinned', other),
      () => readMarker(cluster, 'forgotten', id),
      () => readMarker(elsewhere, 'pinned', id),
    ]) {
      expect(await captureErrorCode(read)).toBe('seal.not-the-keeper');
    }
  });

  it('is skipped and reported if it is damaged', async () => {
    for (const each of [id, other]) await putMarkerUnlessValidExists(cluster, 'forgotten', each, {}, now);
    await damageObject(test.folder, markerName(cluster.id, 'forgotten', id), (bytes) => flipBit(bytes, 30));
    const refused: unknown[] = [];
    const markers = await readValidMarkers(cluster, 'forgotten', [id, other], (name, error) => {
      refused.push([name, (error as { code?: string }).code]);
    });
    expect([...markers.keys()]).toEqual([other]);
    expect(refused).toEqual([[markerName(cluster.id, 'forgotten', id), 'object.rotten']]);
  });

  it('can be a report, which gets a new id', async () => {
    const report = await putReport(cluster, { type: 'check', sound: true }, now);
    expect(await readMarker(cluster, 'report', report)).toMatchObject({ type: 'check', sound: true });
  });
});
