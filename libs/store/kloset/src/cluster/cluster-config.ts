import * as z from 'zod';
import { KlosetStoreError, ignoreObjectError } from '../errors.ts';
import {
  clusterPrefix,
  CLUSTERS_PREFIX,
  clusterConfigObjectName,
  parseObjectName,
  snapshotRecordName,
} from '../format/object-names.ts';
import { computeMac, isSameMac, type KeyRing } from '../keys/key-ring.ts';
import { type Cluster, clusterById, readSummary, withoutCacheOrOlderVersions } from './cluster-folder.ts';
import { type Store } from '../store/store.ts';
import { parseJsonWithSchema } from '../format/parse-json.ts';
import { decodeHeader, requireClusterNameMatchesFolder } from '../objects/header.ts';
import { decryptMetadataObject, encryptMetadataObject } from '../objects/metadata-object.ts';
import { verifyAndStripChecksumTrailer } from '../crypto/digests.ts';
import { listWithinMemoryLimit, putObject, readObject } from '../store/read-object.ts';
import { isRefusedObjectError } from './refused-objects.ts';
import { listIds } from '../store/list-ids.ts';

/** Proves that a removal was written with a key for the whole store. */
interface RetirementMac {
  readonly epoch: number;
  readonly mac: string;
}

interface ConfigObject {
  readonly name: string;
  /** When the configuration was written, in RFC 3339 format. */
  readonly created: string;
  /**
   * How to reach the cluster and when to back it up. The services define this JSON; the store does not
   * interpret it.
   */
  readonly definition?: unknown;
  /** The definition was deleted. The cluster's snapshots are kept. */
  readonly removed?: true | undefined;
  readonly retirement?: RetirementMac | undefined;
  /** The part of a deleted definition that outlasts the cluster's backups. The services define this JSON too. */
  readonly lastDefinition?: unknown;
}

export const MAX_CONFIG_BYTES = 1024 * 1024;

/** The largest configuration number that fits into the eight digits of an object name. */
const LAST_NUMBER = 99_999_999;

export interface NamedCluster {
  readonly cluster: Cluster;
  readonly name: string;
}

/**
 * Writes a configuration with the cluster's name, unless a readable one exists. It never repeats an older
 * definition, because that would hide the loss of a newer one.
 *
 * @param configIds the numbers of the existing configurations; only the newest is used
 * @param warn called when a damaged configuration has been rewritten
 */
export async function ensureClusterConfigObject(
  cluster: Cluster,
  name: string,
  configIds: readonly string[],
  now: Date,
  warn?: (sentence: string) => void,
): Promise<void> {
  const newestConfigNumber = configIds.at(-1);
  const createdAt = now.toISOString();
  if (newestConfigNumber === undefined) {
    // A new configuration would take the place of a hidden definition, which `check --undelete` can still restore.
    if ((await listHiddenConfigNumbers(cluster)).length === 0)
      await putClusterConfigObject(cluster, 1, { name, created: createdAt });
    return;
  }
  if (!(await isClusterConfigObjectCorrupt(cluster, newestConfigNumber))) return;
  // Another process may have repaired the configuration or written a new definition since `configs` was listed.
  const relistedNewestNumber = (await listClusterConfigNumbers(cluster)).at(-1) ?? newestConfigNumber;
  if (
    relistedNewestNumber !== newestConfigNumber &&
    !(await isClusterConfigObjectCorrupt(cluster, relistedNewestNumber))
  )
    return;
  const nextConfigNumber = Number(relistedNewestNumber) + 1;
  if ((await putClusterConfigObject(cluster, nextConfigNumber, { name, created: createdAt })) === 'exists')
    return;
  warn?.(
    `configuration ${Number(relistedNewestNumber)} of cluster ${name} is damaged and was rewritten as configuration ${nextConfigNumber}. If it held a definition, register the cluster again`,
  );
}

/**
 * Describes the corrupt configurations that are newer than the definition in effect. Each may have held a later definition.
 *
 * @param definition the result of {@link readClusterDefinition}
 * @throws StorageError
 */
export async function describeCorruptDefinition(
  cluster: Cluster,
  definition: StoredDefinition | undefined,
): Promise<string | undefined> {
  const ids = definition?.unreadable.map(toConfigId) ?? (await listClusterConfigNumbers(cluster)).reverse();
  for (const id of ids)
    if (await isClusterConfigObjectCorrupt(cluster, id))
      return `configuration ${Number(id)} is corrupt, so ${
        definition?.definition === undefined
          ? 'the services do not back the cluster up'
          : `the older definition in configuration ${definition.number} applies`
      }`;
  return undefined;
}

function toConfigId(number: number): string {
  return String(number).padStart(8, '0');
}

/**
 * Lists the clusters that the key can access, sorted by name. A single-cluster writer key sees only its own
 * cluster.
 *
 * If a cluster has no readable configuration, its name comes from its newest readable snapshot, or else from
 * its folder. The list omits folders with neither a configuration nor a snapshot (the first backup is running
 * or has failed), and deleted clusters that have no snapshots.
 */
export async function listClusters(store: Store, ring: KeyRing): Promise<NamedCluster[]> {
  const namedClusters: NamedCluster[] = [];
  for (const id of await listAccessibleClusterIds(store, ring)) {
    const cluster = clusterById(store, ring, id);
    const name = await readClusterName(cluster);
    if (name !== undefined) namedClusters.push({ cluster, name });
  }
  return namedClusters.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Returns the Unicode form of `name` that the store uses. `ü` can be one character or `u` plus an accent; the
 * two look the same but map to different folders. An existing cluster keeps its form, and a new cluster gets
 * the composed form (NFC).
 *
 * @param store awaited only if the name has more than one form
 */
export async function resolveClusterName(
  store: Pick<Store, 'storage'> | Promise<Pick<Store, 'storage'>>,
  ring: KeyRing,
  name: string,
): Promise<string> {
  const normalizedName = name.normalize('NFC');
  const unicodeForms = [...new Set([name, normalizedName, name.normalize('NFD')])];
  if (unicodeForms.length === 1) return name;
  const { clusterOnly: onlyAllowedCluster } = ring;
  if (onlyAllowedCluster !== undefined)
    return unicodeForms.find((form) => form === onlyAllowedCluster.name) ?? name;
  const existingClusterIds = await listClusterIds(await store);
  return unicodeForms.find((form) => existingClusterIds.includes(ring.getClusterId(form))) ?? normalizedName;
}

/** Lists the folder ids of all clusters. This needs no key. */
export async function listClusterIds(store: Pick<Store, 'storage'>): Promise<string[]> {
  return (await store.storage.folders(CLUSTERS_PREFIX)).filter((id) => /^[0-9a-f]{32}$/.test(id));
}

/** Lists the folder ids of the clusters that a key ring can access. */
export async function listAccessibleClusterIds(store: Store, ring: KeyRing): Promise<string[]> {
  return ring.clusterOnly === undefined ? listClusterIds(store) : [ring.clusterOnly.id];
}

/**
 * Decrypts a configuration and returns the cluster name in it.
 * @throws `object.rotten`, `object.malformed`, `store.newer-format`, `seal.does-not-open`, `key.epoch`
 */
export function decryptClusterName(cluster: Cluster, id: string, bytes: Uint8Array): string {
  return decryptClusterConfigObject(cluster, id, bytes).name;
}

/** Bypasses the cache, because an intact cached copy could hide damage in the store. */
async function isClusterConfigObjectCorrupt(cluster: Cluster, id: string): Promise<boolean> {
  try {
    await readClusterConfigObject(withoutCacheOrOlderVersions(cluster), id);
    return false;
  } catch (error) {
    return isCorruptionError(error);
  }
}

/** Skips unreadable objects, which `check` reports. If no object has the name, it returns the folder's id. */
export async function readClusterName(cluster: Cluster): Promise<string | undefined> {
  const listSnapshotIds = (): Promise<string[]> =>
    listIds(cluster.store, snapshotRecordName(cluster.id, ''), undefined);
  try {
    const configIds = await listClusterConfigNumbers(cluster);
    for (const id of configIds.reverse()) {
      const config = await ignoreObjectError(readClusterConfigObject(cluster, id));
      if (config !== undefined)
        return config.removed === true && (await listSnapshotIds()).length === 0 ? undefined : config.name;
    }
    const snapshotIds = await listSnapshotIds();
    for (const id of snapshotIds.reverse()) {
      const summary = await ignoreObjectError(readSummary(cluster, id));
      if (summary !== undefined) return summary.cluster;
    }
    return configIds.length + snapshotIds.length === 0 ? undefined : cluster.id;
  } catch (error) {
    if (!isRefusedObjectError(error)) throw error;
    return cluster.id;
  }
}

/**
 * The maximum size of a cluster definition as JSON, including encrypted credentials and attachments in Base64.
 * Compressed, the object must still fit {@link MAX_CONFIG_BYTES}.
 */
export const MAX_DEFINITION_BYTES = 2 * 1024 * 1024;

/** A cluster definition (how to reach the cluster and when to back it up) as read from the store. */
export interface StoredDefinition {
  /** The number of the configuration that contains the definition. */
  readonly number: number;
  readonly name: string;
  /** When that configuration was written, RFC 3339. */
  readonly created: string;
  /** The JSON as it was written. Undefined if there never was a definition or it was deleted. */
  readonly definition: unknown;
  /** Whether the definition was deleted. */
  readonly removed: boolean;
  readonly retirement?: RetirementMac | undefined;
  /** What the removal has kept of the deleted definition. */
  readonly lastDefinition?: unknown;
  /** Numbers of newer configurations that are damaged, or that need a newer program or key. */
  readonly unreadable: readonly number[];
}

/**
 * A cluster's configuration holds its name and, if the services back it up, its definition. Objects are
 * immutable, so each change is a new object with the next number. Readers ignore unknown fields.
 */
const schema = z.object({
  format: z.literal(1),
  name: z.string(),
  created: z.string(),
  definition: z.unknown().optional(),
  removed: z.literal(true).optional(),
  retirement: z.object({ epoch: z.number().int().positive(), mac: z.string() }).optional(),
  lastDefinition: z.unknown().optional(),
});

/**
 * Reads the definition from the newest readable configuration that sets or deletes one. A configuration with
 * only a name, as the command line writes it, leaves the earlier definition in effect. So does hiding all configurations.
 *
 * @param beforeConfigNumber only configurations with a lower number are read. Default: all
 * @returns undefined if the cluster has no readable configuration
 */
export async function readClusterDefinition(
  cluster: Cluster,
  beforeConfigNumber = Infinity,
): Promise<StoredDefinition | undefined> {
  const unreadableConfigNumbers: number[] = [];
  let nameOnlyDefinition: StoredDefinition | undefined;
  const visibleIds = await listClusterConfigNumbers(cluster);
  const store = visibleIds.length > 0 ? cluster.store : { ...cluster.store, onRecovered: () => undefined };
  for (const id of (visibleIds.length > 0 ? visibleIds : await listHiddenConfigNumbers(cluster)).reverse()) {
    const configNumber = Number(id);
    if (configNumber >= beforeConfigNumber) continue;
    const config = await tryReadClusterConfigObject({ ...cluster, store }, id);
    if (config === undefined) {
      unreadableConfigNumbers.push(configNumber);
      continue;
    }
    const definition = toStoredDefinition(configNumber, config, [...unreadableConfigNumbers]);
    if (definition.removed || definition.definition !== undefined) return definition;
    nameOnlyDefinition ??= definition;
  }
  return nameOnlyDefinition;
}

/**
 * Writes or deletes a definition by creating the next configuration. If several processes write at once, one
 * wins and the others get a conflict.
 *
 * @param change JSON of at most 2 MiB, a function that builds it from the new configuration number, or
 * `'removed'`
 * @param expectedConfigNumber the number that `readClusterDefinition` returned to the caller, or 0 if it found none. Any change
 * since then is a conflict. If omitted, the current definition is replaced unconditionally
 * @param lastDefinition what a removal keeps of the deleted definition. It never expires, so it must hold no secret
 * @returns the number of the new configuration
 * @throws KlosetStoreError `store.conflict`, `store.bad-definition`; StorageError
 */
export async function writeClusterDefinition(
  cluster: Cluster,
  name: string,
  change: { readonly definition: unknown } | ((number: number) => unknown) | 'removed',
  now: Date,
  expectedConfigNumber?: number,
  lastDefinition?: unknown,
): Promise<number> {
  if (cluster.ring.getClusterId(name) !== cluster.id) {
    throw badDefinitionError(name, `its folder is ${cluster.ring.getClusterId(name)}, not ${cluster.id}`);
  }
  const buildConfigChange = (number: number): Omit<ConfigObject, 'name' | 'created'> =>
    change === 'removed'
      ? {
          removed: true,
          retirement: cluster.ring.clusterOnly
            ? undefined
            : authenticateRetirement(cluster, now.toISOString()),
          lastDefinition,
        }
      : {
          definition: toValidatedDefinitionJson(
            name,
            typeof change === 'function' ? change(number) : change.definition,
          ),
        };
  // List before reading: a concurrent write then takes the number that we try below, and we get a conflict.
  const newestConfigNumber = Number(
    (await listClusterConfigNumbers(cluster)).at(-1) ?? (await listHiddenConfigNumbers(cluster)).at(-1) ?? 0,
  );
  if (
    expectedConfigNumber !== undefined &&
    expectedConfigNumber !== ((await readClusterDefinition(cluster))?.number ?? 0)
  )
    throw conflictError(name);
  const nextConfigNumber = newestConfigNumber + 1;
  if (nextConfigNumber > LAST_NUMBER)
    throw badDefinitionError(name, 'the highest configuration number has been reached');
  const putOutcome = await putClusterConfigObject(cluster, nextConfigNumber, {
    name,
    created: now.toISOString(),
    ...buildConfigChange(nextConfigNumber),
  });
  if (putOutcome === 'exists') throw conflictError(name);
  return nextConfigNumber;
}

async function tryReadClusterConfigObject(cluster: Cluster, id: string): Promise<ConfigObject | undefined> {
  try {
    return await readClusterConfigObject(cluster, id);
  } catch (error) {
    if (error instanceof KlosetStoreError) return undefined;
    throw error;
  }
}

function toStoredDefinition(
  number: number,
  { name, created, definition, removed, retirement, lastDefinition }: ConfigObject,
  unreadable: readonly number[],
): StoredDefinition {
  const isRemoved = removed === true;
  return {
    number,
    name,
    created,
    definition: isRemoved ? undefined : definition,
    removed: isRemoved,
    retirement,
    ...(lastDefinition !== undefined && { lastDefinition }),
    unreadable,
  };
}

/** Validates a definition and returns it as it will read back from JSON. */
function toValidatedDefinitionJson(name: string, definition: unknown): unknown {
  const json = JSON.stringify(definition) as string | undefined;
  if (json === undefined || json === 'null') throw badDefinitionError(name, 'it is not valid JSON');
  const sizeBytes = Buffer.byteLength(json);
  if (sizeBytes > MAX_DEFINITION_BYTES) {
    throw badDefinitionError(
      name,
      `it has ${sizeBytes} bytes, and at most ${MAX_DEFINITION_BYTES} are allowed`,
    );
  }
  return JSON.parse(json);
}

function badDefinitionError(name: string, reason: string): KlosetStoreError {
  return new KlosetStoreError(
    'store.bad-definition',
    `the definition of cluster ${JSON.stringify(name)} cannot be written: ${reason}`,
    { advice: 'Correct the definition.', context: { cluster: name } },
  );
}

function conflictError(name: string): KlosetStoreError {
  return new KlosetStoreError(
    'store.conflict',
    `the definition of cluster ${JSON.stringify(name)} was changed concurrently`,
    {
      advice: 'Read the current definition and make the change again.',
      retryable: true,
      context: { cluster: name },
    },
  );
}

/** Lists a cluster's configuration numbers in ascending order, zero-padded as in object names. */
export async function listClusterConfigNumbers({
  store,
  id,
}: Pick<Cluster, 'store' | 'id'>): Promise<string[]> {
  const configNumbers: string[] = [];
  for await (const { name } of listWithinMemoryLimit(store.storage, `${clusterPrefix(id)}config/`)) {
    const parsedName = parseObjectName(name);
    if (parsedName.kind === 'config') configNumbers.push(parsedName.id);
  }
  return configNumbers.sort();
}

async function listHiddenConfigNumbers({ store, id }: Cluster): Promise<string[]> {
  const listing = store.storage.versions?.removed?.(`${clusterPrefix(id)}config/`);
  const names = ((listing && (await ignoreObjectError(listing))) ?? []).map(({ name }) =>
    parseObjectName(name),
  );
  return names.flatMap(({ kind, id }) => (kind === 'config' ? id : [])).sort();
}

/** @throws `object.missing`, and the errors of {@link decryptClusterConfigObject} */
export async function readClusterConfigObject(cluster: Cluster, id: string): Promise<ConfigObject> {
  const name = clusterConfigObjectName(cluster.id, Number(id));
  return readObject(cluster.store, name, MAX_CONFIG_BYTES, (bytes) =>
    decryptClusterConfigObject(cluster, id, bytes),
  );
}

/**
 * @throws `object.rotten`, `object.malformed`, `object.other-cluster`, `store.newer-format`, `seal.does-not-open`,
 *   `key.epoch`
 */
function decryptClusterConfigObject(cluster: Cluster, id: string, bytes: Uint8Array): ConfigObject {
  const objectName = clusterConfigObjectName(cluster.id, Number(id));
  const plaintext = decryptMetadataObject(
    cluster.ring,
    cluster.id,
    { magic: 'KLG', kind: 'config', id },
    bytes,
    objectName,
  );
  const { format: _, ...config } = parseJsonWithSchema(
    schema,
    plaintext,
    objectName,
    "is not a cluster's configuration",
  );
  requireClusterNameMatchesFolder(cluster.ring, cluster.id, config.name, objectName);
  return config;
}

/**
 * Verifies the checksum and header of a configuration. This needs no key.
 * @throws `object.rotten`, `object.malformed`, `store.newer-format`
 */
export function requireIntactClusterConfigObject(bytes: Uint8Array, name: string): void {
  decodeHeader('KLG', verifyAndStripChecksumTrailer(bytes, name), name);
}

/**
 * Writes a configuration under the given number.
 *
 * @returns `exists` if the number is already taken
 * @throws `object.other-cluster` if the name does not belong to the cluster's folder; StorageError
 */
export async function putClusterConfigObject(
  cluster: Cluster,
  number: number,
  config: ConfigObject,
): Promise<'created' | 'exists'> {
  const objectName = clusterConfigObjectName(cluster.id, number);
  requireClusterNameMatchesFolder(cluster.ring, cluster.id, config.name, objectName);
  const id = objectName.slice(objectName.lastIndexOf('/') + 1);
  const plaintext = new TextEncoder().encode(JSON.stringify({ format: 1, ...config }));
  const encryptedParts = encryptMetadataObject(
    cluster.ring,
    cluster.id,
    { magic: 'KLG', kind: 'config', id },
    [plaintext],
  );
  const size = encryptedParts.reduce((sum, part) => sum + part.length, 0);
  if (size > MAX_CONFIG_BYTES)
    throw badDefinitionError(
      config.name,
      `it has ${size} bytes after compression, and at most ${MAX_CONFIG_BYTES} are allowed`,
    );
  return putObject(cluster.store, objectName, encryptedParts);
}

/** An object that the storage refuses, or that needs a newer program or key, does not count as damaged. */
function isCorruptionError(error: unknown): boolean {
  if (isRefusedObjectError(error)) return false;
  if (!(error instanceof KlosetStoreError)) throw error;
  return error.code !== 'key.epoch' && error.code !== 'store.newer-format';
}

/**
 * Returns when an administrator retired a cluster, unless it has been backed up since. A retirement ends all alerts, so
 * the cluster's own key must not be able to make one.
 *
 * @param hasHadPolicy false also accepts a removal without a MAC, as release 0.3 wrote it
 */
export async function readRetirementTime(
  cluster: Cluster,
  hasHadPolicy: boolean,
  newestSnapshotTime = '',
): Promise<string | undefined> {
  // A configuration that was stored an hour before the newest snapshot cannot have retired the cluster, so it is not read.
  const listed = cluster.store.memo?.mirror.getKnownObjects(`${clusterPrefix(cluster.id)}config/`).at(-1);
  if (listed !== undefined && +listed.modified + 3_600_000 < Date.parse(newestSnapshotTime)) return undefined;
  const definition = await readClusterDefinition(cluster);
  if (definition?.removed !== true || definition.created < newestSnapshotTime) return undefined;
  // An unreadable newer configuration may have registered the cluster again.
  if (definition.unreadable.length > 0) return undefined;
  const canVerify = hasHadPolicy && cluster.ring.clusterOnly === undefined;
  return !canVerify || hasValidRetirementMac(cluster, definition) ? definition.created : undefined;
}

function hasValidRetirementMac(cluster: Cluster, { created, retirement }: StoredDefinition): boolean {
  if (retirement === undefined) return false;
  try {
    return isSameMac(retirement.mac, authenticateRetirement(cluster, created, retirement.epoch).mac);
  } catch (error) {
    if (error instanceof KlosetStoreError) return false;
    throw error;
  }
}

/** @throws `key.epoch`, `key.wrong-cluster` */
function authenticateRetirement({ ring, id }: Cluster, created: string, epoch = ring.epoch): RetirementMac {
  const key = { ring, cluster: undefined, epoch, purpose: 'etcd-kloset retirement v1' };
  return { epoch, mac: computeMac(key, [id, created]) };
}
