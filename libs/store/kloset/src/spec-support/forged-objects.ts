import { clusterConfigObjectName, snapshotRecordName } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { type MasterBundle } from '../keys/master-bundle.ts';
import { encryptRecord } from '../objects/snapshot-record.ts';
import { type Cluster, clusterById } from '../cluster/cluster-folder.ts';
import { putClusterConfigObject } from '../cluster/cluster-config.ts';
import { sampleSummary } from './sample-summary.ts';
import { type Store } from '../store/store.ts';

/**
 * The key ring of an attacker who edited the cluster name in a single-cluster writer key. It can write
 * objects with the false name into that cluster's folder.
 */
function forgedRing(bundle: MasterBundle, cluster: string, pretended: string): KeyRing {
  const credential = issueWriterCredential(bundle, cluster);
  const { reach } = credential;
  if (reach.to !== 'cluster') throw new Error('It is a key of the whole store.');
  return createCredentialRing({ ...credential, reach: { ...reach, name: pretended } });
}

/** The cluster folder as the attacker sees it. */
export function forgedCluster(
  store: Store,
  bundle: MasterBundle,
  cluster: string,
  pretended: string,
): Cluster {
  const ring = forgedRing(bundle, cluster, pretended);
  return clusterById(store, ring, ring.getClusterId(pretended));
}

/** Writes a record that needs no objects, and returns its object name. */
export async function putRecord(
  { store, ring, id }: Cluster,
  changes: Partial<SnapshotSummary> & Pick<SnapshotSummary, 'id' | 'cluster'>,
  needs: readonly NeededObject[] = [],
): Promise<string> {
  const map = { tables: [], rowChunks: [], bucketChunks: [] };
  const name = snapshotRecordName(id, changes.id);
  await store.storage.put(name, encryptRecord(ring, id, sampleSummary(changes), map, needs));
  return name;
}

/** Writes a configuration with a definition, and returns its object name. */
export async function putConfigWithDefinition(
  cluster: Cluster,
  number: number,
  name: string,
): Promise<string> {
  const created = '2026-11-24T19:31:45.123Z';
  await putClusterConfigObject(cluster, number, { name, created, definition: { of: name } });
  return clusterConfigObjectName(cluster.id, number);
}
