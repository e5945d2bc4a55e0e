import type { Principal } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/clusters.ts';
import { type ClusterView, type ProbeView } from '../contract/routes/clusters.ts';
import {
  type Answer,
  Caller,
  createdResponse,
  Input,
  noContentResponse,
  okResponse,
  Operation,
} from '../http/operation.ts';
import type { Page } from '../http/pagination.ts';
import { ClustersService, withNameFromPath } from './clusters.service.ts';
import { ProbeService } from './probe.service.ts';

@Controller()
export class ClustersController {
  @Inject(ClustersService) private readonly clusters!: ClustersService;
  @Inject(ProbeService) private readonly probes!: ProbeService;

  @Operation(routes.listClusters)
  async list(
    @Input() { query }: InputOf<typeof routes.listClusters>,
    @Caller() caller: Principal,
  ): Promise<Answer<Page<ClusterView>>> {
    return okResponse(await this.clusters.list(caller, query));
  }

  @Operation(routes.createCluster)
  async create(
    @Input() { body }: InputOf<typeof routes.createCluster>,
    @Caller() caller: Principal,
  ): Promise<Answer<ClusterView>> {
    const { view } = await this.clusters.save(caller, body, 'new');
    return createdResponse(view, { Location: buildClusterPath(body.name), ETag: formatEtag(view) });
  }

  @Operation(routes.readCluster)
  async read(
    @Input() { params }: InputOf<typeof routes.readCluster>,
    @Caller() caller: Principal,
  ): Promise<Answer<ClusterView>> {
    const view = await this.clusters.read(caller, params.cluster);
    return okResponse(view, { ETag: formatEtag(view) });
  }

  @Operation(routes.putCluster)
  async put(
    @Input() { params, headers, body }: InputOf<typeof routes.putCluster>,
    @Caller() caller: Principal,
  ): Promise<Answer<ClusterView>> {
    const { cluster: name } = params;
    const expectedVersion = headers['if-none-match'] === '*' ? 'new' : parseEtag(headers['if-match']);
    const { view, isNew } = await this.clusters.save(caller, withNameFromPath(name, body), expectedVersion);
    const etagHeader = { ETag: formatEtag(view) };
    return isNew
      ? createdResponse(view, { Location: buildClusterPath(name), ...etagHeader })
      : okResponse(view, etagHeader);
  }

  @Operation(routes.patchCluster)
  async patch(
    @Input() { params, headers, body }: InputOf<typeof routes.patchCluster>,
    @Caller() caller: Principal,
  ): Promise<Answer<ClusterView>> {
    const view = await this.clusters.patch(caller, params.cluster, body, parseEtag(headers['if-match']));
    return okResponse(view, { ETag: formatEtag(view) });
  }

  @Operation(routes.deleteCluster)
  async delete(
    @Input() { params, headers }: InputOf<typeof routes.deleteCluster>,
    @Caller() caller: Principal,
  ): Promise<Answer<undefined>> {
    const expiresAt = await this.clusters.remove(caller, params.cluster, parseEtag(headers['if-match']));
    return { ...noContentResponse(), headers: { 'Backups-Expire-At': expiresAt?.toISOString() ?? 'never' } };
  }

  @Operation(routes.probeCluster)
  async probe(
    @Input() { params }: InputOf<typeof routes.probeCluster>,
    @Caller() caller: Principal,
  ): Promise<Answer<ProbeView>> {
    return okResponse(await this.probes.probe(caller, params.cluster));
  }

  @Operation(routes.testConnection)
  async probeUnsaved(
    @Input() { body }: InputOf<typeof routes.testConnection>,
    @Caller() caller: Principal,
  ): Promise<Answer<ProbeView>> {
    return okResponse(await this.probes.probeUnsavedConnection(caller, body));
  }
}

function buildClusterPath(name: string): string {
  return `/v1/clusters/${encodeURIComponent(name)}`;
}

function formatEtag({ version }: ClusterView): string {
  return `"${version}"`;
}

function parseEtag(etag: string | undefined): number | undefined {
  return etag === undefined ? undefined : Number(etag.slice(1, -1));
}
