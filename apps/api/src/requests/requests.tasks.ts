import { startBackgroundLoop } from '@etcd-kloset/platform';
import { unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { emitRefusalsForFailedJobs } from './refuse-request.ts';
import { startRequestWorker } from './request-worker.ts';

const FAILED_REQUESTS_MS = 10_000;

/** Turns jobs of the public `requests` queue into backups, and reports the requests that it has to refuse. */
@Injectable()
export class RequestTasks extends BackgroundService {
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;

  protected start(): BackgroundTask[] {
    const { redis, log } = this.boot;
    const reportedFailedJobIds = new Set<string>();
    return [
      this.drainOnStop(startRequestWorker(this.boot, redis, this.backgroundQueues)),
      startBackgroundLoop({ name: 'failed requests', log, everyMs: FAILED_REQUESTS_MS }, (signal) =>
        unlessAborted(
          emitRefusalsForFailedJobs(redis, this.backgroundQueues.requests, reportedFailedJobIds),
          signal,
        ),
      ),
    ];
  }
}
