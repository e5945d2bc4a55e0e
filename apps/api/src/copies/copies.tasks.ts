import { startBackgroundLoop } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ProblemMonitor } from '../notifier/problem-monitor.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { CopiesService } from './copies.service.ts';
import { copyRetirements } from './copy-retirements.ts';
import { queueDueCopies } from './reconcile-copies.ts';
import { recordCopyResults } from './record-copy-results.ts';
import {
  loadReplicationSummaries,
  saveReplicationSummaries,
  summarizeComparison,
} from './replication-summaries.ts';
import { listReplications } from './replication-targets.ts';

/** Queues the due copies, and stores the results. The stores show what is due, so jobs that Redis has lost are recreated. */
@Injectable()
export class CopyTasks extends BackgroundService {
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(CopiesService) private readonly copies!: CopiesService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  protected start(): BackgroundTask[] {
    const { boot, storeIndex, readings } = this;
    const { config, log, stores } = boot;
    const { isCopyDue, comparisons } = this.copies;
    const context = { boot, storeIndex, readings, isCopyDue };
    const replications = listReplications(config);
    if (replications.length === 0) return [];
    const everyMs = config.api.storeScan;
    const monitor = ProblemMonitor.getOrCreate(boot);
    // Each source has a loop of its own, so that a store that hangs delays no copy.
    const recorders = [...new Set(replications.map(({ from }) => from))].map((from) =>
      monitor.startNotifierLoop(`replication results of ${from}`, everyMs, (signal) =>
        recordCopyResults(context, from, comparisons, signal),
      ),
    );
    const retirementLoops = replications.map((replication) =>
      monitor.startNotifierLoop(`retirements for ${replication.to}`, everyMs, (signal) =>
        copyRetirements(context, replication, signal),
      ),
    );
    let unavailableStores: string[] = [];
    const loop = monitor.startNotifierLoop('copies', everyMs, async (signal) => {
      const recoveredStores = unavailableStores.filter((store) => storeIndex.get(store)?.error === undefined);
      unavailableStores = stores.names.filter((store) => storeIndex.get(store)?.error !== undefined);
      for (const { from, to } of replications) {
        signal.throwIfAborted();
        const queue = this.backgroundQueues.copies.get(to)!;
        // The source or target store is reachable again, so delayed copy jobs run now instead of after their back-off.
        if (recoveredStores.includes(from) || recoveredStores.includes(to)) await queue.promoteJobs();
        const comparison = await queueDueCopies(context, queue, { from, to }, signal);
        if (comparison === undefined) continue;
        comparisons.set(`${from}/${to}`, comparison);
        this.copies.summaries = Array.from(comparisons.values(), summarizeComparison);
        await saveReplicationSummaries(boot.redis, this.copies.summaries);
      }
    });
    const standbyLoop = startBackgroundLoop({ name: 'figures of replication', log, everyMs }, async () => {
      if (!monitor.isStandby) return;
      // The comparisons of an earlier term as the notifier must not open or close problems in a later one.
      comparisons.clear();
      this.copies.summaries = await loadReplicationSummaries(boot.fastRedis);
    });
    return [loop, standbyLoop, ...recorders, ...retirementLoops];
  }
}
