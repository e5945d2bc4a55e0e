import { type Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Req, Res } from '@nestjs/common';
import { type Request, type Response } from 'express';
import { type z } from 'zod';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/snapshots.ts';
import type { CopyView, keysPage, SnapshotDetail, SnapshotPage } from '../contract/routes/snapshots.ts';
import { CopiesService } from '../copies/copies.service.ts';
import { acceptedResponse, type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { DownloadService } from './download.service.ts';
import { RestoreAccessService } from './restore-access.service.ts';
import { RestorePointsService } from './restore-points.service.ts';
import { SnapshotFinderService } from './snapshot-finder.service.ts';
import { SnapshotsService } from './snapshots.service.ts';

@Controller()
export class SnapshotsController {
  @Inject(CopiesService) private readonly copies!: CopiesService;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(RestoreAccessService) private readonly access!: RestoreAccessService;
  @Inject(SnapshotsService) private readonly snapshots!: SnapshotsService;
  @Inject(DownloadService) private readonly downloads!: DownloadService;

  @Operation(routes.listSnapshots)
  async list(
    @Input() { query }: InputOf<typeof routes.listSnapshots>,
    @Caller() caller: Principal,
  ): Promise<Answer<SnapshotPage>> {
    return okResponse(await this.snapshots.list(caller, query));
  }

  @Operation(routes.listMoments)
  async listRestorePoints(
    @Input() { params, query }: InputOf<typeof routes.listMoments>,
    @Caller() caller: Principal,
  ): Promise<Answer<z.infer<typeof routes.restorePointsPage>>> {
    return okResponse(await this.restorePoints.list(caller, params.cluster, query));
  }

  @Operation(routes.readSnapshot)
  async read(
    @Input() { params, query }: InputOf<typeof routes.readSnapshot>,
    @Caller() caller: Principal,
  ): Promise<Answer<SnapshotDetail>> {
    const foundSnapshot = await this.access.findAccessibleSnapshot(caller, params.snapshot, query);
    return okResponse(await this.snapshots.read(foundSnapshot));
  }

  @Operation(routes.retryCopy)
  async retryCopy(
    @Input() { params, query }: InputOf<typeof routes.retryCopy>,
    @Caller() caller: Principal,
  ): Promise<Answer<CopyView>> {
    const foundSnapshot = await this.finder.find(caller, params.snapshot, query);
    return acceptedResponse(await this.copies.retry(foundSnapshot, params.store));
  }

  @Operation(routes.downloadSnapshot)
  async download(
    @Input() { params, query }: InputOf<typeof routes.downloadSnapshot>,
    @Caller() caller: Principal,
    @Req() request: Request,
    @Res() response: Response,
  ): Promise<void> {
    await this.downloads.sendSnapshotFile(caller, params.snapshot, query, request, response);
  }

  @Operation(routes.countSnapshotKeys)
  async countKeys(
    @Input() { params, query }: InputOf<typeof routes.countSnapshotKeys>,
    @Caller() caller: Principal,
  ): Promise<Answer<z.infer<typeof keysPage>>> {
    return okResponse(await this.downloads.countKeys(caller, params.snapshot, query));
  }
}
