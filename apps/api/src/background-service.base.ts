import { drainWorker } from '@etcd-kloset/jobs/internal';
import { BOOT, type Background, type Boot } from '@etcd-kloset/platform';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { type BeforeApplicationShutdown, Inject, type OnApplicationBootstrap } from '@nestjs/common';
import { type Worker } from 'bullmq';

/**
 * How long shutdown waits for the tasks if Redis is disconnected. A task that waits for Redis cannot end then, and
 * another replica or the next start repeats its work.
 */
const STOP_WITHOUT_REDIS_MS = 5000;

/** A running task, or a function that unsubscribes a listener. */
export type BackgroundTask = Background | (() => void | Promise<void>);

/**
 * Base class for providers that work outside of requests. Their tasks start with the application and stop as soon as
 * shutdown is requested. Each task must be safe to run on several replicas at once, even if it normally runs only on the
 * notifier.
 */
export abstract class BackgroundService implements OnApplicationBootstrap, BeforeApplicationShutdown {
  @Inject(BOOT) protected readonly boot!: Boot;
  #tasks: readonly BackgroundTask[] = [];
  #stopCompletion: Promise<unknown> | undefined;

  protected abstract start(): readonly BackgroundTask[];

  onApplicationBootstrap(): void {
    const { asked: stopSignal } = this.boot.shutdownController;
    if (stopSignal.aborted) return;
    this.#tasks = this.start();
    // Nest shuts modules down one after the other. The signal lets all of them drain at the same time.
    stopSignal.addEventListener('abort', () => void this.beforeApplicationShutdown());
  }

  async beforeApplicationShutdown(): Promise<void> {
    await (this.#stopCompletion ??= this.#stopTasks());
  }

  async #stopTasks(): Promise<void> {
    const tasksStopped = Promise.all(
      this.#tasks.map(async (task) => (typeof task === 'function' ? task() : task.stop())),
    );
    if (this.boot.redis.client.status === 'ready') await tasksStopped;
    else await withTimeoutOr(tasksStopped, STOP_WITHOUT_REDIS_MS, () => undefined);
  }

  /** A task that lets the worker finish its jobs at shutdown, within the drain timeout. */
  protected drainOnStop(worker: Worker): BackgroundTask {
    return () => drainWorker(worker, this.boot.config.limits.drain);
  }
}
