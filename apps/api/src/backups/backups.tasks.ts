import { Staging } from '@etcd-kloset/jobs/internal';
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { startBackupFinalizer } from './finalize-backups.ts';
import { sweepStagingPeriodically } from './sweep-staging.ts';

/** Finalizes finished backups and removes abandoned chunks from the staging area. */
@Injectable()
export class BackupTasks extends BackgroundService implements OnApplicationShutdown {
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(Staging) private readonly staging!: Staging;

  protected start(): BackgroundTask[] {
    const { redis, metrics, log } = this.boot;
    return [
      startBackupFinalizer(this.backgroundQueues, { redis, staging: this.staging, metrics, log }),
      sweepStagingPeriodically(this.boot, this.staging, this.backgroundQueues),
    ];
  }

  onApplicationShutdown(): void {
    this.staging.close();
  }
}
