import { type Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Res } from '@nestjs/common';
import { type Response } from 'express';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/incidents.ts';
import { type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { createCloseSignal, sendBodyAndEnd } from '../http/stream-response.ts';
import { DeletedObjectsService } from './deleted-objects.service.ts';
import { IncidentsService } from './incidents.service.ts';

@Controller()
export class IncidentsController {
  @Inject(IncidentsService) private readonly incidents!: IncidentsService;
  @Inject(DeletedObjectsService) private readonly deletedObjects!: DeletedObjectsService;

  @Operation(routes.readTimeline)
  async readTimeline(
    @Input() { params, query }: InputOf<typeof routes.readTimeline>,
    @Caller() caller: Principal,
  ): Promise<Answer<routes.TimelineView>> {
    return okResponse(await this.incidents.readActivityTimeline(caller, params.cluster, query));
  }

  @Operation(routes.resolveRestorePoint)
  async resolveRestorePoint(
    @Input() { params, query }: InputOf<typeof routes.resolveRestorePoint>,
    @Caller() caller: Principal,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<routes.RestorePointView>> {
    return okResponse(
      await this.incidents.resolveRestorePoint(caller, params.cluster, query, createCloseSignal(response)),
    );
  }

  /** The response is sent directly, because the filter that hides secret file names must not change etcd keys. */
  @Operation(routes.searchDeleted)
  async listDeleted(
    @Input() { params, query }: InputOf<typeof routes.searchDeleted>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    const signal = createCloseSignal(response);
    const result = await this.deletedObjects.search(caller, params.cluster, query, signal);
    await sendBodyAndEnd(response, 'application/json', JSON.stringify(result));
  }

  /** The response is sent directly, for the same reason. */
  @Operation(routes.searchBursts)
  async searchBursts(
    @Input() { params, query }: InputOf<typeof routes.searchBursts>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    const result = await this.incidents.searchBursts(caller, params.cluster, query);
    await sendBodyAndEnd(response, 'application/json', JSON.stringify(result));
  }
}
