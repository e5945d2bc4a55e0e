import { Fact } from '../ui/fact.tsx';
import { Status } from '../ui/status.tsx';
import { type WorkerCount } from './pipeline-queries.ts';
import { BACKUP_WORKERS, WORKER_NAMES } from './wait-reasons.ts';

/** The live workers of each kind. Stores are named only where their numbers differ. */
export function WorkerCounts({ workers }: { readonly workers: readonly WorkerCount[] }) {
  return (
    <dl className="facts">
      {Array.from(
        Map.groupBy(workers, ({ kind }) => kind),
        ([kind, counts]) => {
          const storesByCount = Map.groupBy(counts, ({ live }) => live);
          return (
            <Fact key={kind} name={`${WORKER_NAMES[kind].replace(/^./, (letter) => letter.toUpperCase())}s`}>
              {Array.from(storesByCount, ([live, stores]) => (
                <div key={live ?? 'unknown'}>
                  <Status
                    tone={live ? 'good' : live === 0 && BACKUP_WORKERS.includes(kind) ? 'error' : 'none'}
                  >
                    {live === undefined ? 'unknown' : live === 0 ? 'none' : `${live} running`}
                  </Status>{' '}
                  {storesByCount.size > 1 && (
                    <span className="dim">for {stores.map(({ store }) => store).join(', ')}</span>
                  )}
                </div>
              ))}
            </Fact>
          );
        },
      )}
    </dl>
  );
}
