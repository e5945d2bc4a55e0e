/* Keeps clusters whose requests hang from occupying a worker. A job that only waits needs no CPU time and no more memory. */
import { setConcurrency } from '@etcd-kloset/jobs/internal';
import { type Storage, wrapStorage } from '@etcd-kloset/storage';
import { type Worker } from 'bullmq';

/** A job that has sent no request for this long is waiting for its store. */
const SILENCE_MS = 5000;
/** If this many jobs hang, the whole store is unavailable. */
const MAX_CONCURRENCY = 32;

/** Runs a job, and lets the worker take one more while this one hangs. `work` must report each of its requests. */
export async function withSlotFreedIfSilent<Result>(
  worker: Worker,
  work: (onRequest: () => void) => Promise<Result>,
): Promise<Result> {
  let isFreed = false;
  const setFreed = (shouldBeFreed: boolean): void => {
    if (shouldBeFreed === isFreed || (shouldBeFreed && worker.concurrency >= MAX_CONCURRENCY)) return;
    isFreed = shouldBeFreed;
    setConcurrency(worker, worker.concurrency + (isFreed ? 1 : -1));
  };
  const timer = setInterval(() => setFreed(true), SILENCE_MS);
  try {
    return await work(() => {
      timer.refresh();
      setFreed(false);
    });
  } finally {
    clearInterval(timer);
    setFreed(false);
  }
}

export function withRequestListener(storage: Storage, onRequest: () => void): Storage {
  return wrapStorage(
    () => storage,
    (_operation, options, send) => {
      onRequest();
      return send(storage, options);
    },
    {
      list(prefix, options) {
        onRequest();
        return storage.list(prefix, options);
      },
      close: () => storage.close(),
    },
  );
}
