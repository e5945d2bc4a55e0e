import { recordDailySizes, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Boot } from '@etcd-kloset/platform';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { loadMeasures, measureStore, saveMeasures } from '../store-index/measure-store.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { countSnapshots, type StoreState, sumMeasuredStoreSizes } from '../store-index/store-state.ts';

/** Stores up to this size are measured hourly. Larger ones are measured proportionally less often, but at least daily. */
const HOURLY_OBJECTS = 100_000;
/** A store with up to this many objects is measured after every new snapshot, because listing it takes one request. */
const CHEAP_OBJECTS = 1000;

/** Measures a store if that is due, unless another replica has done so. @throws StorageError, JobsError */
export async function updateMeasures(
  { stores }: Pick<Boot, 'stores'>,
  redis: RedisHandle,
  storeIndex: StoreIndexService,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  if (!isMeasurementDue(storeIndex.get(name)!)) return;
  // The first measurement is always made, because the lifecycle rules may have been corrected before a restart.
  const shared = storeIndex.get(name)!.measures && (await loadMeasures(redis, name));
  if (shared !== undefined && !isMeasurementDue({ ...storeIndex.get(name)!, measures: shared })) {
    storeIndex.setMeasures(name, shared);
    return;
  }
  const measures = await measureStore(
    await stores.open(name, 'read'),
    countSnapshots(storeIndex.get(name)!.clustersByFolder),
    signal,
  );
  storeIndex.setMeasures(name, measures);
  await saveMeasures(redis, name, measures);
  const { asOf, ...sizes } = sumMeasuredStoreSizes(storeIndex.get(name)!)!;
  await recordDailySizes(redis, name, { day: asOf.slice(0, 10), ...sizes });
}

function isMeasurementDue({ measures, clustersByFolder, error, scannedAt }: StoreState): boolean {
  if (error !== undefined || scannedAt === undefined) return false;
  if (measures === undefined) return true;
  const objectCount = measures.folders.reduce((sum, [, { objects }]) => sum + objects, 0);
  const intervalMs = Math.min(DAY_MS, HOUR_MS * Math.max(1, objectCount / HOURLY_OBJECTS));
  return (
    Date.now() - +measures.at > intervalMs ||
    (objectCount <= CHEAP_OBJECTS && measures.snapshots !== countSnapshots(clustersByFolder))
  );
}
