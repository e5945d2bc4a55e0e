import { Controller, Inject } from '@nestjs/common';
import * as routes from '../contract/routes/workers.ts';
import { type WorkerCount } from '../contract/routes/workers.ts';
import { type Answer, okResponse, Operation } from '../http/operation.ts';
import { WorkersService } from './workers.service.ts';

@Controller()
export class WorkersController {
  @Inject(WorkersService) private readonly workers!: WorkersService;

  @Operation(routes.countWorkers)
  async count(): Promise<Answer<{ workers: WorkerCount[] }>> {
    return okResponse({ workers: await this.workers.count() });
  }
}
