import { type Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Req } from '@nestjs/common';
import { type Request } from 'express';
import { ApiError } from '../api-error.ts';
import { SessionsService } from '../auth/sessions.service.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/store-sessions.ts';
import { type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';

@Controller()
export class TemporaryKeysController {
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(SessionsService) private readonly sessions!: SessionsService;

  @Operation(routes.createTemporaryKey)
  async issue(
    @Input() { params }: InputOf<typeof routes.createTemporaryKey>,
    @Caller() caller: Principal,
    @Req() request: Request,
  ): Promise<Answer<routes.TemporaryKeyView>> {
    const { name } = await this.clusterAccess.requireClusterOrLastKnown(caller, params.cluster);
    const issued = await this.sessions.issueTemporaryKey(request, name);
    if (issued === undefined)
      throw new ApiError('auth.no-session', 'Only a signed-in browser gets a temporary key.', {
        advice: 'Give the command line your API key instead.',
      });
    return okResponse({ key: issued.key, expiresAt: new Date(issued.endsAt).toISOString() });
  }
}
