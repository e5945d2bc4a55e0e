import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClustersService } from './clusters.service.ts';
import { startPolicyRecorder } from './record-policies.ts';

/** Records policies, and emits cluster events when a reload of the configuration changes its clusters. */
@Injectable()
export class ClusterTasks extends BackgroundService {
  @Inject(ClustersService) private readonly clusters!: ClustersService;

  protected start(): BackgroundTask[] {
    return [
      startPolicyRecorder(this.boot),
      this.boot.live.onChange(
        (before, after) => void this.clusters.emitReloadEvents(before.clusters, after.clusters),
      ),
    ];
  }
}
