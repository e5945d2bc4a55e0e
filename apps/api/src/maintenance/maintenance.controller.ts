import { type Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Res } from '@nestjs/common';
import { type Response } from 'express';
import { type z } from 'zod';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/maintenance.ts';
import {
  type MaintenanceView,
  type queuedDrillSchema,
  type DrillsView,
} from '../contract/routes/maintenance.ts';
import { acceptedResponse, type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { MaintenanceService } from './maintenance.service.ts';
import { DrillsService } from './drills.service.ts';
import { noteAccess } from '../request-access.ts';

@Controller()
export class MaintenanceController {
  @Inject(MaintenanceService) private readonly maintenance!: MaintenanceService;
  @Inject(DrillsService) private readonly drills!: DrillsService;

  @Operation(routes.readMaintenance)
  async read(@Input() { params }: InputOf<typeof routes.readMaintenance>): Promise<Answer<MaintenanceView>> {
    return okResponse(await this.maintenance.readStatus(params.store));
  }

  @Operation(routes.runMaintenance)
  async queueTask(
    @Input() { params: { store, task } }: InputOf<typeof routes.runMaintenance>,
    @Caller() { name: requestedBy }: Principal,
  ): Promise<Answer<MaintenanceView>> {
    noteAccess({ details: { task: `requested a ${task} of the whole store` } });
    return acceptedResponse(await this.maintenance.queueTask(store, task, requestedBy));
  }

  @Operation(routes.readDrills)
  async readDrills(
    @Input() { params, query }: InputOf<typeof routes.readDrills>,
    @Caller() caller: Principal,
  ): Promise<Answer<DrillsView>> {
    return okResponse(await this.drills.list(caller, params.cluster, query.store));
  }

  @Operation(routes.drillCluster)
  async queueDrill(
    @Input() { params, query }: InputOf<typeof routes.drillCluster>,
    @Caller() caller: Principal,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<z.infer<typeof queuedDrillSchema>>> {
    return acceptedResponse(await this.maintenance.queueDrill(caller, params.cluster, query, response));
  }
}
