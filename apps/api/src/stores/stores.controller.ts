import type { Principal } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/stores.ts';
import { type ClusterKeyView, type GrowthView, type StoreView } from '../contract/routes/stores.ts';
import { type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import type { Page } from '../http/pagination.ts';
import { StoresService } from './stores.service.ts';
import { ClusterKeysService } from './cluster-keys.service.ts';

@Controller()
export class StoresController {
  @Inject(StoresService) private readonly stores!: StoresService;
  @Inject(ClusterKeysService) private readonly clusterKeys!: ClusterKeysService;

  @Operation(routes.listStores)
  async list(
    @Input() { query }: InputOf<typeof routes.listStores>,
    @Caller() caller: Principal,
  ): Promise<Answer<Page<StoreView>>> {
    return okResponse(await this.stores.list(caller, query));
  }

  @Operation(routes.readStore)
  async read(
    @Input() { params }: InputOf<typeof routes.readStore>,
    @Caller() caller: Principal,
  ): Promise<Answer<StoreView>> {
    return okResponse(await this.stores.read(caller, params.store));
  }

  @Operation(routes.createClusterKey)
  async createClusterKey(
    @Input() { params, body }: InputOf<typeof routes.createClusterKey>,
  ): Promise<Answer<ClusterKeyView>> {
    return okResponse(await this.clusterKeys.create(params.store, body.cluster));
  }

  @Operation(routes.readGrowth)
  async readGrowth(@Input() { params }: InputOf<typeof routes.readGrowth>): Promise<Answer<GrowthView>> {
    return okResponse(await this.stores.readGrowth(params.store));
  }
}
