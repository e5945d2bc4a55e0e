import {
  type Cluster,
  clusterByName,
  KlosetStoreError,
  readClusterDefinition,
  type StoredDefinition,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { type OpenedStore } from '../stores/store-pool.ts';
import { type Author, type Expected } from './registry-types.ts';
import { type DefinitionKeys } from './definition-signing-keys.ts';
import {
  type DefinitionEnvelope,
  isRewrittenByBackup,
  readUnverifiedLabels,
  verifyAndReadDefinition,
  buildSignedEnvelope,
  readSignedVersion,
  withoutSecretsPayload,
} from './definition-envelope.ts';
import { type PreparedDefinition } from './separate-and-encrypt-credentials.ts';
import { type RegistryEntry } from './registry-cache.ts';
import * as refusals from './registry-errors.ts';

/** How often a write is retried after losing against concurrent writers. */
const MAX_ATTEMPTS = 5;

export interface Written {
  readonly author: Author;
  /** @param replaced the verified definition that the store holds now, if any */
  readonly prepareDefinition: (replaced: StoredDefinition | undefined) => Promise<PreparedDefinition>;
}

/**
 * Writes a definition, or its removal, to the store. The store's exclusive put resolves concurrent writes.
 *
 * @throws PlatformError `cluster.exists`, `cluster.conflict`, `cluster.unknown`, `definitions.no-key`
 */
export async function writeDefinitionChange(
  { config, store, ring }: OpenedStore,
  name: string,
  change: Written | 'removed',
  expected: Expected,
  keys: DefinitionKeys,
  now: Date,
): Promise<RegistryEntry> {
  if (change !== 'removed' && keys.isRequired && keys.signing === undefined)
    throw refusals.noSigningKeyError(name);
  const cluster = clusterByName(store, ring, name);
  for (let attempt = 1; ; attempt += 1) {
    const storedDefinition = await readClusterDefinition(cluster);
    // A definition without a valid signature for its number counts as absent.
    const currentVersion =
      storedDefinition === undefined || !(await isAuthenticDefinition(cluster, storedDefinition, keys))
        ? 0
        : storedDefinition.number;
    if (expected === 'new' && currentVersion > 0) throw refusals.clusterExistsError(name);
    if (currentVersion === 0 && typeof expected === 'number') throw refusals.unknownClusterError(name);
    if (change === 'removed' && storedDefinition?.definition === undefined)
      throw refusals.unknownClusterError(name);
    if (typeof expected === 'number' && expected !== currentVersion)
      throw refusals.versionConflictError(name);
    const preparedChange =
      change === 'removed'
        ? undefined
        : await change.prepareDefinition(currentVersion > 0 ? storedDefinition : undefined);
    let envelope: DefinitionEnvelope | undefined;
    const signForVersion = (number: number): unknown => {
      if (change === 'removed' || preparedChange === undefined) return undefined;
      const { author } = change;
      const isSigning = keys.signing !== undefined && author.isSigned !== false;
      const signingOptions = isSigning ? { key: keys.signing, number } : undefined;
      envelope = buildSignedEnvelope(ring, name, preparedChange.input, author, signingOptions);
      return { ...envelope, payload: preparedChange.payload };
    };
    try {
      const writtenVersion = await writeClusterDefinition(
        cluster,
        name,
        change === 'removed' ? 'removed' : signForVersion,
        now,
        storedDefinition?.number ?? 0,
        // Its labels still say whose name this is after the definitions have expired.
        change === 'removed' ? withoutSecretsPayload(storedDefinition?.definition) : undefined,
      );
      const labels =
        change === 'removed' ? { labels: readUnverifiedLabels(storedDefinition?.definition) } : {};
      return { store: config.name, name, version: writtenVersion, sealed: envelope, ...labels };
    } catch (error) {
      if (!(error instanceof KlosetStoreError) || error.code !== 'store.conflict') throw error;
      if (typeof expected === 'number' || attempt >= MAX_ATTEMPTS) throw refusals.versionConflictError(name);
      // Retry after a concurrent write. An unconditional write then supersedes the concurrent one, while a creation
      // fails the precondition check above.
    }
  }
}

export async function isAuthenticDefinition(
  cluster: Cluster,
  { name, number: version, definition: rawEnvelope }: StoredDefinition,
  keys: DefinitionKeys,
): Promise<boolean> {
  const { ring } = cluster;
  if (!keys.isRequired) return verifyAndReadDefinition(ring, name, rawEnvelope) !== undefined;
  const signedVersion = readSignedVersion(ring, name, rawEnvelope, keys.known);
  if (signedVersion === undefined || signedVersion === version) return signedVersion !== undefined;
  return isRewrittenByBackup(cluster, { version, sealed: rawEnvelope }, signedVersion, keys);
}
