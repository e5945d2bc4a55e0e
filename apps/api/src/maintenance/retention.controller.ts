import type { Principal } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/retention.ts';
import { type OrderView, type RetentionPage } from '../contract/routes/retention.ts';
import { acceptedResponse, type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { RetentionService } from './retention.service.ts';

@Controller()
export class RetentionController {
  @Inject(RetentionService) private readonly retention!: RetentionService;

  @Operation(routes.previewRetention)
  async preview(
    @Input() { params, query }: InputOf<typeof routes.previewRetention>,
    @Caller() caller: Principal,
  ): Promise<Answer<RetentionPage>> {
    return okResponse(await this.retention.preview(caller, params.cluster, query));
  }

  @Operation(routes.pinSnapshot)
  async pin(
    @Input() { params, query, body }: InputOf<typeof routes.pinSnapshot>,
    @Caller() caller: Principal,
  ): Promise<Answer<OrderView>> {
    return toOrderResponse(await this.retention.pin(caller, params.snapshot, query, body?.until));
  }

  @Operation(routes.unpinSnapshot)
  async unpin(
    @Input() { params, query }: InputOf<typeof routes.unpinSnapshot>,
    @Caller() caller: Principal,
  ): Promise<Answer<OrderView>> {
    return toOrderResponse(await this.retention.unpin(caller, params.snapshot, query));
  }
}

function toOrderResponse(order: OrderView): Answer<OrderView> {
  return order.state === 'done' ? okResponse(order) : acceptedResponse(order);
}
