import type { Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Req, Res } from '@nestjs/common';
import { type Request, type Response } from 'express';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/restore-tickets.ts';
import type { RestorePlanView, TicketView } from '../contract/routes/restore-tickets.ts';
import { type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { createCloseSignal } from '../http/stream-response.ts';
import { RestorePlanService } from './restore-plan.service.ts';
import { TicketsService } from './tickets.service.ts';

@Controller()
export class TicketsController {
  @Inject(RestorePlanService) private readonly plans!: RestorePlanService;
  @Inject(TicketsService) private readonly tickets!: TicketsService;

  @Operation(routes.readRestorePlan)
  async plan(
    @Input() { params, query }: InputOf<typeof routes.readRestorePlan>,
    @Caller() caller: Principal,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<RestorePlanView>> {
    return okResponse(await this.plans.plan(caller, params.snapshot, query, createCloseSignal(response)));
  }

  @Operation(routes.createTicket)
  async issue(
    @Input() { params, body }: InputOf<typeof routes.createTicket>,
    @Caller() caller: Principal,
  ): Promise<Answer<TicketView>> {
    return okResponse(await this.tickets.issue(caller, params.snapshot, body));
  }

  @Operation(routes.downloadWithTicket)
  async download(
    @Input() { headers }: InputOf<typeof routes.downloadWithTicket>,
    @Req() request: Request,
    @Res() response: Response,
  ): Promise<void> {
    await this.tickets.redeemAndSendSnapshot(headers['x-kloset-ticket'] ?? '', request, response);
  }
}
