import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { CopiesService } from './copies.service.ts';
import { startCopyReconciler } from './reconcile-copies.ts';

/** Queues a copy job for every snapshot that a replication target lacks and that its retention would keep. */
@Injectable()
export class CopyTasks extends BackgroundService {
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(CopiesService) private readonly copies!: CopiesService;

  protected start(): BackgroundTask[] {
    const { isWorthCopying, comparisons: comparisonsByStorePair } = this.copies;
    return [
      startCopyReconciler(
        this.boot,
        this.boot.redis,
        this.backgroundQueues,
        this.storeIndex,
        this.indexRefresh,
        isWorthCopying,
        comparisonsByStorePair,
      ),
    ];
  }
}
