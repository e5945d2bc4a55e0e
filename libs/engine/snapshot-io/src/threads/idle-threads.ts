import { Worker } from 'node:worker_threads';
import { getWorkerUrl } from '../worker-url.ts';
import { type FromThread, type ToThread } from './thread-messages.ts';

/**
 * Most of a thread's garbage is short-lived. Without this limit each thread would accumulate 50 MB or more.
 */
const YOUNG_GENERATION_MB = 8;
/** The heap limit for each kind of thread. */
const HEAP_MB = {
  /**
   * A thread needs only 10 to 40 MB for its objects. The limit is not higher because V8 lets unused buffers
   * accumulate in proportion to it.
   */
  chunks: 128,
  /** The scan thread has a higher heap limit, which it needs for the largest clusters. */
  scan: 512,
} as const;
export type ThreadKind = keyof typeof HEAP_MB;

/** Limits for idle threads: how many are kept, for how long, and with how much memory each. */
const MAX_IDLE_THREADS = 4;
const MAX_IDLE_MS = 10_000;
const MAX_IDLE_BYTES = 64 * 1024 * 1024;

interface IdleThread {
  readonly kind: ThreadKind;
  readonly worker: Worker;
  readonly idleTimer: NodeJS.Timeout;
}

const idleThreads: IdleThread[] = [];

/**
 * Returns an idle thread, or starts a new one. Reuse matters because a start takes longer than a small
 * backup.
 */
export function acquireThread(kind: ThreadKind): Worker {
  const threadIndex = idleThreads.findIndex((each) => each.kind === kind);
  if (threadIndex >= 0) return removeFromIdle(idleThreads[threadIndex]!);
  return new Worker(getWorkerUrl('worker-thread'), {
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB, maxOldGenerationSizeMb: HEAP_MB[kind] },
  });
}

/**
 * Keeps a finished thread for the next backup or restore, or terminates it if that would cost too much
 * memory.
 */
export async function releaseThread(worker: Worker, kind: ThreadKind): Promise<void> {
  removeListeners(worker);
  const retainedBytes = await new Promise<number>((resolve) => {
    const resolveAsNotReusable = (): void => resolve(Infinity);
    worker.once('error', resolveAsNotReusable).once('exit', resolveAsNotReusable);
    worker.on('message', (message: FromThread) => {
      if (message.kind === 'resting') resolve(message.bytes);
    });
    worker.postMessage({ kind: 'rest' } satisfies ToThread);
  });
  removeListeners(worker);
  if (retainedBytes > MAX_IDLE_BYTES || idleThreads.length >= MAX_IDLE_THREADS) {
    await worker.terminate();
    return;
  }
  const idleTimer = setTimeout(() => void removeFromIdle(idleThread).terminate(), MAX_IDLE_MS).unref();
  const idleThread = { kind, worker, idleTimer };
  idleThreads.push(idleThread);
  const removeDeadIdleThread = (): void => void removeFromIdle(idleThread);
  worker.once('error', removeDeadIdleThread).once('exit', removeDeadIdleThread).unref();
}

function removeFromIdle(idleThread: IdleThread): Worker {
  idleThreads.splice(idleThreads.indexOf(idleThread), 1);
  clearTimeout(idleThread.idleTimer);
  removeListeners(idleThread.worker);
  idleThread.worker.ref();
  return idleThread.worker;
}

function removeListeners(worker: Worker): void {
  for (const event of ['message', 'error', 'exit']) worker.removeAllListeners(event);
}
