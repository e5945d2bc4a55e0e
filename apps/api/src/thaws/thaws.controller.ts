import { type Principal } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/thaws.ts';
import type { ThawView } from '../contract/routes/thaws.ts';
import { acceptedResponse, type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { ThawsService } from './thaws.service.ts';

@Controller()
export class ThawsController {
  @Inject(ThawsService) private readonly thaws!: ThawsService;

  @Operation(routes.planThaw)
  async plan(
    @Input() { params, query }: InputOf<typeof routes.planThaw>,
    @Caller() caller: Principal,
  ): Promise<Answer<ThawView>> {
    return okResponse(await this.thaws.plan(caller, params.snapshot, query));
  }

  @Operation(routes.thawSnapshot)
  async thaw(
    @Input() { params, query, body }: InputOf<typeof routes.thawSnapshot>,
    @Caller() caller: Principal,
  ): Promise<Answer<ThawView>> {
    return acceptedResponse(await this.thaws.start(caller, params.snapshot, query, body));
  }
}
