import { type Json, toJson } from '@etcd-kloset/kubernetes';
import { type Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Res } from '@nestjs/common';
import { type Response } from 'express';
import { type InputOf } from '../contract/route.ts';
import { buildRestoreManifest } from '../contract/routes/incidents.ts';
import * as routes from '../contract/routes/inspection.ts';
import { Caller, Input, Operation } from '../http/operation.ts';
import { createCloseSignal, sendBodyAndEnd } from '../http/stream-response.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { DiffService } from './diff.service.ts';
import { ExportService } from './export.service.ts';
import { KeysService } from './keys.service.ts';
import { ManifestsService } from './kubernetes-manifests.service.ts';

/**
 * These handlers write their responses themselves. The interceptor would mask file paths inside keys and
 * values, and could not serialize 64-bit integers.
 */
@Controller()
export class InspectionController {
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(KeysService) private readonly keys!: KeysService;
  @Inject(ManifestsService) private readonly manifests!: ManifestsService;
  @Inject(ExportService) private readonly exports!: ExportService;
  @Inject(DiffService) private readonly diffs!: DiffService;

  @Operation(routes.listSnapshotLevels)
  async listKeys(
    @Input() { params, query }: InputOf<typeof routes.listSnapshotLevels>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    await sendJson(response, await this.keys.list(caller, params.snapshot, query, response));
  }

  @Operation(routes.listSnapshotNamespaces)
  async listNamespaces(
    @Input() { params, query }: InputOf<typeof routes.listSnapshotNamespaces>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    await sendJson(response, await this.keys.listNamespaces(caller, params.snapshot, query, response));
  }

  @Operation(routes.listKeyVersions)
  async listVersions(
    @Input() { params, query }: InputOf<typeof routes.listKeyVersions>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    await sendJson(response, await this.keys.listVersions(caller, params.snapshot, query, response));
  }

  @Operation(routes.readKeyHistory)
  async readHistory(
    @Input() { params, query }: InputOf<typeof routes.readKeyHistory>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    const valueQuery = { ...query, snapshot: params.snapshot };
    await sendJson(response, await this.keys.readHistory(caller, valueQuery, createCloseSignal(response)));
  }

  @Operation(routes.readKeyValue)
  async readValue(
    @Input() { params, query }: InputOf<typeof routes.readKeyValue>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    await sendJson(response, await this.keys.readValue(caller, params.snapshot, query, response));
  }

  @Operation(routes.readManifest)
  async readManifest(
    @Input() { params, query }: InputOf<typeof routes.readManifest>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    const resolvedQuery = await this.restorePoints.resolveQueryAndSetHeader(
      caller,
      { ...query, snapshot: params.snapshot },
      response,
    );
    const text = await this.manifests.read(caller, resolvedQuery);
    await sendBodyAndEnd(response, 'application/yaml', text);
  }

  @Operation(buildRestoreManifest)
  async buildRestoreManifest(
    @Input() { params: { cluster }, body }: InputOf<typeof buildRestoreManifest>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    const { store, all = false, showSecrets = false, recreate } = body;
    const sources = body.sources.map((source) => ({ ...source, cluster, store }));
    const { omissions: _, ...manifest } = await this.manifests.buildRestoreManifest(
      caller,
      sources,
      { all, showSecrets, recreate },
      createCloseSignal(response),
    );
    await sendBodyAndEnd(response, 'application/json', JSON.stringify(manifest));
  }

  @Operation(routes.readManifests)
  async combineManifests(
    @Input() { params, query }: InputOf<typeof routes.readManifests>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    const resolvedQuery = await this.restorePoints.resolveQueryAndSetHeader(
      caller,
      { ...query, snapshot: params.snapshot },
      response,
    );
    const text = await this.manifests.buildCombinedYaml(caller, resolvedQuery, createCloseSignal(response));
    await sendBodyAndEnd(response, 'application/yaml', text);
  }

  @Operation(routes.exportObjects)
  async export(
    @Input() { params, query }: InputOf<typeof routes.exportObjects>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    const resolvedQuery = await this.restorePoints.resolveQueryAndSetHeader(
      caller,
      { ...query, snapshot: params.snapshot },
      response,
    );
    await this.exports.sendArchive(caller, resolvedQuery, response);
  }

  @Operation(routes.diffSnapshots)
  async diff(
    @Input() { params, query }: InputOf<typeof routes.diffSnapshots>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    await this.diffs.streamDiff(caller, params.snapshot, query, response);
  }
}

function sendJson(response: Response, answer: object): Promise<void> {
  return sendBodyAndEnd(response, 'application/json', toJson(answer as Json));
}
