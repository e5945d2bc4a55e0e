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
  readLabels,
  verifyAndReadDefinition,
  buildSignedEnvelope,
  readSignedVersion,
} from './definition-envelope.ts';
import { type PreparedDefinition } from './separate-and-encrypt-credentials.ts';
import { type RegistryEntry } from './registry-cache.ts';
import * as refusals from './registry-errors.ts';

/** How often a write is retried after losing against concurrent writers. */
const MAX_ATTEMPTS = 5;

export interface Written {
  readonly author: Author;
  /** @param replaced the verified envelope that the store holds now, if any */
  readonly prepare: (replaced: unknown) => Promise<PreparedDefinition>;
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
  for (let tries = 1; ; tries += 1) {
    const found = await readClusterDefinition(cluster);
    // A definition without a valid signature for its number counts as absent.
    const version =
      found === undefined || !(await isAuthenticDefinition(cluster, found, keys)) ? 0 : found.number;
    if (expected === 'new' && version > 0) throw refusals.clusterExistsError(name);
    if (version === 0 && typeof expected === 'number') throw refusals.unknownClusterError(name);
    if (change === 'removed' && found?.definition === undefined) throw refusals.unknownClusterError(name);
    if (typeof expected === 'number' && expected !== version) throw refusals.versionConflictError(name);
    const prepared =
      change === 'removed' ? undefined : await change.prepare(version > 0 ? found?.definition : undefined);
    let sealed: DefinitionEnvelope | undefined;
    const signForVersion = (number: number): unknown => {
      if (change === 'removed' || prepared === undefined) return undefined;
      const { author } = change;
      const isSigning = keys.signing !== undefined && author.isSigned !== false;
      const signing = isSigning ? { key: keys.signing, number } : undefined;
      sealed = buildSignedEnvelope(ring, name, prepared.input, author, signing, prepared.fallback);
      return { ...sealed, payload: prepared.payload };
    };
    try {
      const written = await writeClusterDefinition(
        cluster,
        name,
        change === 'removed' ? 'removed' : signForVersion,
        now,
        found?.number ?? 0,
      );
      const labels = change === 'removed' ? { labels: readLabels(found?.definition) } : {};
      return { store: config.name, name, version: written, sealed, ...labels };
    } catch (error) {
      if (!(error instanceof KlosetStoreError) || error.code !== 'store.conflict') throw error;
      if (typeof expected === 'number' || tries >= MAX_ATTEMPTS) throw refusals.versionConflictError(name);
      // Retry. An unconditional write goes on top of the other one, and a creation fails in the check above.
    }
  }
}

async function isAuthenticDefinition(
  cluster: Cluster,
  { name, number: version, definition: sealed }: StoredDefinition,
  keys: DefinitionKeys,
): Promise<boolean> {
  const { ring } = cluster;
  if (!keys.isRequired) return verifyAndReadDefinition(ring, name, sealed) !== undefined;
  const signedFor = readSignedVersion(ring, name, sealed, keys.known);
  if (signedFor === undefined || signedFor === version) return signedFor !== undefined;
  return isRewrittenByBackup(cluster, { version, sealed }, signedFor, keys);
}
