/** A progress report of a long-running stage. Within one stage, the counts never decrease. */
export type Progress =
  | { readonly stage: 'stream'; readonly bytes: number; readonly expected: number | undefined }
  | {
      readonly stage: 'store';
      /** Rows that the parent snapshot lacks. `knownRows` counts those that it already has. */
      readonly newRows: number;
      readonly knownRows: number;
      /** The new rows, plus known rows that are rewritten. */
      readonly rowsToStore: number;
      /** How many of the `rowsToStore` rows have been stored so far. `bytes` is their size. */
      readonly rows: number;
      readonly bytes: number;
    }
  | { readonly stage: 'restore'; readonly bytes: number; readonly expected: number }
  | {
      /** Waiting for chunks to be retrieved from cold storage. */
      readonly stage: 'thaw';
      readonly objects: number;
      readonly of: number;
      readonly bytes: number;
      readonly expected: number;
    }
  | { readonly stage: 'copy'; readonly objects: number; readonly bytes: number; readonly expected: number }
  | { readonly stage: 'check'; readonly objects: number; readonly bytes: number; readonly expected: number };

/**
 * The stages for which a backup reports a duration. They can overlap: the proof runs while rows are stored.
 */
export type TimedStage = 'connect' | 'stream' | 'walk' | 'parent' | 'store' | 'prove' | 'commit';

export interface Observer {
  readonly progress?: ((progress: Progress) => void) | undefined;
  /** Receives a sentence about the current activity, such as which member is being read. */
  readonly note?: ((sentence: string) => void) | undefined;
  /** Called with the duration of a stage when it ends. */
  readonly stageDone?: ((stage: TimedStage, milliseconds: number) => void) | undefined;
  readonly warn?: ((sentence: string) => void) | undefined;
}

/** Awaits `work` and reports its duration to the observer. */
export async function timeStage<T>(observer: Observer, stage: TimedStage, work: Promise<T>): Promise<T> {
  const startMs = performance.now();
  const result = await work;
  observer.stageDone?.(stage, performance.now() - startMs);
  return result;
}

const PROGRESS_EVERY_MS = 100;

/** Limits calls of the observer's `progress` to ten per second. The final report is always passed on. */
export function throttleProgress({
  progress,
}: Observer): (now: Progress & { stage: 'stream' | 'restore' }) => void {
  let lastReportMs = -Infinity;
  return (report) => {
    const nowMs = performance.now();
    if (nowMs - lastReportMs < PROGRESS_EVERY_MS && report.bytes !== report.expected) return;
    lastReportMs = nowMs;
    progress?.(report);
  };
}
