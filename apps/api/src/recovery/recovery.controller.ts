import type { Principal } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/recovery.ts';
import type { LookCommandsView, RecoveryView } from '../contract/routes/recovery.ts';
import { type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { RecoveryService } from './recovery.service.ts';

@Controller()
export class RecoveryController {
  @Inject(RecoveryService) private readonly recovery!: RecoveryService;

  @Operation(routes.readRecovery)
  async plan(
    @Input() { params, query }: InputOf<typeof routes.readRecovery>,
    @Caller() caller: Principal,
  ): Promise<Answer<RecoveryView>> {
    return okResponse(await this.recovery.buildRecoveryInstructions(caller, params.snapshot, query));
  }

  @Operation(routes.readLookCommands)
  async listInspectionCommands(
    @Input() { params, query }: InputOf<typeof routes.readLookCommands>,
    @Caller() caller: Principal,
  ): Promise<Answer<LookCommandsView>> {
    return okResponse(await this.recovery.listInspectionCommands(caller, params.snapshot, query));
  }
}
