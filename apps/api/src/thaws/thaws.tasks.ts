import { Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { startThawWorker } from './thaw-worker.ts';

/** Processes the `thaws` queue. */
@Injectable()
export class ThawTasks extends BackgroundService {
  protected start(): BackgroundTask[] {
    return [this.drainOnStop(startThawWorker(this.boot, this.boot.redis))];
  }
}
