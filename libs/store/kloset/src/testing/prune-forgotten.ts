import { type KeyRing } from '../keys/key-ring.ts';
import { type PruneOptions, type PruneReport, pruneStore } from '../prune/prune.ts';
import { type Store } from '../store/store.ts';

/** Prunes every forgotten snapshot, and the change log that arrived before a period. */
export function pruneForgotten(
  store: Store,
  ring: KeyRing,
  {
    keepChangeLogMs = 7 * 86_400_000,
    ...options
  }: PruneOptions & { readonly keepChangeLogMs?: number | undefined } = {},
): Promise<PruneReport> {
  return pruneStore(
    store,
    ring,
    (_cluster, _contents, now) =>
      Promise.resolve({
        snapshots: new Map(),
        changeLog: { sinceMs: Infinity, arrivedSinceMs: +now - keepChangeLogMs, orphanedBeforeMs: -Infinity },
      }),
    options,
  );
}
