import { MINUTE_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ProblemMonitor } from '../notifier/problem-monitor.ts';
import { ClustersService } from './clusters.service.ts';
import { createPolicyRecorder } from './record-policies.ts';

/** Records policies, and emits cluster events when a reload of the configuration changes its clusters. */
@Injectable()
export class ClusterTasks extends BackgroundService {
  @Inject(ClustersService) private readonly clusters!: ClustersService;

  protected start(): BackgroundTask[] {
    return [
      ProblemMonitor.getOrCreate(this.boot).startNotifierLoop(
        'policies',
        MINUTE_MS,
        createPolicyRecorder(this.boot),
      ),
      this.boot.live.onChange(
        (before, after) => void this.clusters.emitReloadEvents(before.clusters, after.clusters),
      ),
    ];
  }
}
