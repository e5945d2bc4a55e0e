import { clusterByName } from '../cluster/cluster-folder.ts';
import { newTimestampedId } from '../format/object-names.ts';
import { putMarkerUnlessValidExists, readMarker } from '../markers/markers.ts';
import { createMemoryStorage } from '../testing/memory-storage.ts';
import { encodeCredential, parseCredential } from './credential-file.ts';
import {
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
  limitCredentialToCluster,
} from './credential.ts';
import { createMasterBundle } from './master-bundle.ts';

const bundle = createMasterBundle();
const store = { storage: createMemoryStorage(), id: bundle.store, created: '' };
const storeWideWriter = createCredentialRing(issueWriterCredential(bundle));
const key = parseCredential(
  encodeCredential(limitCredentialToCluster(issueMaintenanceCredential(bundle), 'own')),
  'key',
);

/** Forgets a snapshot with the key, after editing the cluster in it. @returns the marker as another key reads it */
async function forgetAs(name: string): Promise<unknown> {
  const ring = createCredentialRing({
    ...key,
    reach: { to: 'cluster', name, id: storeWideWriter.getClusterId(name) },
  });
  const id = newTimestampedId(new Date());
  await putMarkerUnlessValidExists(clusterByName(store, ring, name), 'forgotten', id, {}, new Date());
  return readMarker(clusterByName(store, storeWideWriter, name), 'forgotten', id);
}

describe('a maintenance key for one cluster', () => {
  it('writes markers that a key for the whole store verifies', async () => {
    expect(await forgetAs('own')).toMatchObject({ epoch: 1 });
  });

  it("cannot forget another cluster's snapshot, even if its file is edited", async () => {
    expect(() => limitCredentialToCluster(key, 'other')).toThrow('valid only for the cluster "own"');
    await expect(forgetAs('other')).rejects.toMatchObject({ code: 'seal.does-not-open' });
  });
});
