import { hash } from 'node:crypto';
import { BOOT, type Boot } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/join.ts';
import { type Answer, Input, type JoinCaller, Joiner, okResponse, Operation } from '../http/operation.ts';
import { buildJoinManifest } from './join-manifest.ts';
import { JoinService } from './join.service.ts';

@Controller()
export class JoinController {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(JoinService) private readonly join!: JoinService;

  @Operation(routes.readJoinManifest)
  async readManifest(
    @Input() { query }: InputOf<typeof routes.readJoinManifest>,
    @Joiner() { joinKey, token }: JoinCaller,
  ): Promise<Answer<string>> {
    const apiUrl = this.boot.config.api.publicUrl!;
    // A name that was handed over keeps its store.
    const cluster = query.cluster === undefined ? undefined : await this.boot.registry.get(query.cluster);
    const { ring } = await this.boot.stores.open(
      cluster?.join === undefined ? joinKey.store : cluster.store,
      'backup',
    );
    const hostFilesKey = hash('sha256', ring.dataPublicKey(ring.epoch), 'base64');
    return okResponse(buildJoinManifest({ joinKey, token, apiUrl, hostFilesKey, cluster: query.cluster }), {
      'Content-Type': 'application/yaml',
    });
  }

  @Operation(routes.checkJoin)
  async check(
    @Input() { params, body }: InputOf<typeof routes.checkJoin>,
    @Joiner() { joinKey }: JoinCaller,
  ): Promise<Answer<routes.JoinCheckResult>> {
    return okResponse(await this.join.check(joinKey, params.cluster, body));
  }

  @Operation(routes.joinCluster)
  async update(
    @Input() { params, body }: InputOf<typeof routes.joinCluster>,
    @Joiner() { joinKey }: JoinCaller,
  ): Promise<Answer<routes.JoinUpdateResult>> {
    return okResponse(await this.join.update(joinKey, params.cluster, body));
  }
}
