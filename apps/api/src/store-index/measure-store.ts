/* Lists a whole store, which is slow. The replicas therefore share the result through Redis. */
import { createHash } from 'node:crypto';
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { clusterPrefix, findHarmfulRules, parseObjectName, requireMemoryForNames } from '@etcd-kloset/kloset';
import { type OpenedStore } from '@etcd-kloset/platform';
import * as z from 'zod';

const measuresSchema = z.object({
  at: z.coerce.date(),
  /** The number and the size of the objects in each cluster folder. The key '' holds those outside of any. */
  folders: z.array(z.tuple([z.string(), z.object({ objects: z.number(), kept: z.number() })])),
  /** The number of snapshots that the readings had. */
  snapshots: z.number(),
  /** A digest of the names of all stored cluster definitions. It changes when a definition is written. */
  configurations: z.string(),
  /** The lifecycle rules that would destroy the store. Undefined if they cannot be read. */
  harmfulRules: z
    .array(
      z.object({
        rule: z.string(),
        does: z.enum(['delete', 'freeze']),
        afterDays: z.number(),
        message: z.string(),
        isFatal: z.boolean(),
      }),
    )
    .optional(),
});

export type StoreMeasures = z.output<typeof measuresSchema>;

export async function measureStore(
  { store, ring, storage }: OpenedStore,
  snapshots: number,
  signal: AbortSignal,
): Promise<StoreMeasures> {
  const sizesByFolder = new Map<string, { objects: number; kept: number }>();
  const definitionNamesHasher = createHash('sha256');
  const listingPrefix = ring.clusterOnly === undefined ? '' : clusterPrefix(ring.clusterOnly.id);
  for await (const { name, size } of store.storage.list(listingPrefix, { signal })) {
    const { cluster, kind } = parseObjectName(name);
    const folderTotals = sizesByFolder.get(cluster) ?? { objects: 0, kept: 0 };
    sizesByFolder.set(cluster, folderTotals);
    requireMemoryForNames(sizesByFolder.size, store.storage.url);
    folderTotals.objects++;
    folderTotals.kept += size;
    if (kind === 'config') definitionNamesHasher.update(name);
  }
  return {
    at: new Date(),
    folders: [...sizesByFolder],
    snapshots,
    configurations: definitionNamesHasher.digest('base64url'),
    harmfulRules: (await findHarmfulRules(storage, signal))?.filter(({ isFatal }) => isFatal),
  };
}

export async function saveMeasures(
  { client, prefix }: RedisHandle,
  store: string,
  measures: StoreMeasures,
): Promise<void> {
  await orRedisError(client.set(keys.schedule(prefix, `measures/${store}`), JSON.stringify(measures)));
}

export async function loadMeasures(
  { client, prefix }: RedisHandle,
  store: string,
): Promise<StoreMeasures | undefined> {
  const json = await orRedisError(client.get(keys.schedule(prefix, `measures/${store}`)));
  const measures = json === null ? undefined : measuresSchema.safeParse(JSON.parse(json)).data;
  return measures && measures.at <= new Date() ? measures : undefined;
}
