import { randomUUID } from 'node:crypto';
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import * as z from 'zod';
import { failure } from '../contract/common.ts';
import { digestOfIds } from './measure-store.ts';
import { type StoreState } from './store-state.ts';

const scanReportSchema = z.object({
  at: z.coerce.date(),
  error: failure.optional(),
  endangeredBy: z
    .array(
      z.object({
        rule: z.string(),
        does: z.enum(['delete', 'freeze']),
        afterDays: z.number(),
        message: z.string(),
        isFatal: z.boolean(),
      }),
    )
    .readonly()
    .optional(),
  /** A digest of the snapshot ids in each cluster folder. */
  ids: z.record(z.string(), z.string()),
  measures: z
    .object({
      at: z.coerce.date(),
      folders: z.record(z.string(), z.tuple([z.number(), z.number()])),
      configurations: z.string(),
    })
    .optional(),
});

/** The scan results that the lease holder publishes for the other replicas. */
export type ScanReport = z.output<typeof scanReportSchema>;

/**
 * Listings cost time and money, so a Redis lease elects one replica to scan each store and publish the
 * results.
 */
export interface ScanCoordinator {
  /** Acquires or renews the lease. @returns whether this replica holds it */
  acquireOrRenewLease(store: string, forMs: number): Promise<boolean>;
  /** Publishes the scan results, which expire after `forMs`. */
  publishReport(state: StoreState, forMs: number): Promise<void>;
  /** The published results, or undefined if there are none in a known format. */
  readReport(store: string): Promise<ScanReport | undefined>;
  /** Releases the lease if this replica holds it, so that another can take over at once. */
  releaseLease(store: string): Promise<void>;
}

export function createScanCoordinator({ client, prefix }: RedisHandle): ScanCoordinator {
  const instanceId = randomUUID();
  const buildLeaseKey = (store: string): string => keys.schedule(prefix, `looks/${store}`);
  const buildReportKey = (store: string): string => keys.schedule(prefix, `seen/${store}`);
  return {
    async acquireOrRenewLease(store, forMs) {
      const leaseKey = buildLeaseKey(store);
      const isNewlyAcquired =
        (await orRedisError(client.set(leaseKey, instanceId, 'PX', forMs, 'NX'))) === 'OK';
      const holdsLease = isNewlyAcquired || (await orRedisError(client.get(leaseKey))) === instanceId;
      if (!isNewlyAcquired && holdsLease) await orRedisError(client.pexpire(leaseKey, forMs));
      return holdsLease;
    },
    async publishReport(
      {
        name,
        clustersByFolder,
        checkedAt = new Date(),
        error,
        measures,
        endangeredBy: harmfulLifecycleRules,
      },
      forMs,
    ) {
      const report: z.input<typeof scanReportSchema> = {
        at: checkedAt,
        error,
        endangeredBy: harmfulLifecycleRules,
        ids: Object.fromEntries(
          Array.from(clustersByFolder, ([folder, { ids }]) => [folder, digestOfIds(ids)]),
        ),
        measures: measures && {
          at: measures.at,
          folders: Object.fromEntries(
            Array.from(measures.folders, ([folder, { objects: objectCount, kept: storedBytes }]) => [
              folder,
              [objectCount, storedBytes],
            ]),
          ),
          configurations: measures.configurations,
        },
      };
      await orRedisError(client.set(buildReportKey(name), JSON.stringify(report), 'PX', forMs));
    },
    async readReport(store) {
      const reportJson = await orRedisError(client.get(buildReportKey(store)));
      return reportJson === null ? undefined : scanReportSchema.safeParse(JSON.parse(reportJson)).data;
    },
    async releaseLease(store) {
      if ((await orRedisError(client.get(buildLeaseKey(store)))) === instanceId)
        await orRedisError(client.del(buildLeaseKey(store)));
    },
  };
}
