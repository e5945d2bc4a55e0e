import { type Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Res } from '@nestjs/common';
import { type Response } from 'express';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/backups.ts';
import { type JobView } from '../contract/routes/backups.ts';
import { acceptedResponse, type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { type Page } from '../http/pagination.ts';
import { createCloseSignal } from '../http/stream-response.ts';
import { BackupWaitService } from './backup-wait.service.ts';
import { BackupsService } from './backups.service.ts';
import type { AcceptedBackup } from './assign-request-to-backup.ts';

@Controller()
export class BackupsController {
  @Inject(BackupsService) private readonly backups!: BackupsService;
  @Inject(BackupWaitService) private readonly waits!: BackupWaitService;

  @Operation(routes.requestBackup)
  async request(
    @Input() { params, query, headers, body }: InputOf<typeof routes.requestBackup>,
    @Caller() caller: Principal,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<AcceptedBackup>> {
    const queueBackup = async (): Promise<AcceptedBackup> => {
      const accepted = await this.backups.queueBackup(
        caller,
        params.cluster,
        body ?? {},
        headers['idempotency-key'],
      );
      // The error response of a wait names the job too.
      response.set('Location', `/v1/jobs/${accepted.job.id}`);
      return accepted;
    };
    if (query.wait === undefined) return acceptedResponse(await queueBackup());
    return this.waits.withWait(query.wait, createCloseSignal(response), async (wait) => {
      const { job, joined } = await this.waits.untilAccepted(wait, queueBackup);
      return okResponse({ job: await this.waits.untilReliable(caller, job.id, wait), joined });
    });
  }

  @Operation(routes.listBackups)
  async listForCluster(
    @Input() { params, query }: InputOf<typeof routes.listBackups>,
    @Caller() caller: Principal,
  ): Promise<Answer<Page<JobView>>> {
    return okResponse(await this.backups.listForCluster(caller, params.cluster, query));
  }

  @Operation(routes.listJobs)
  async list(
    @Input() { query }: InputOf<typeof routes.listJobs>,
    @Caller() caller: Principal,
  ): Promise<Answer<Page<JobView>>> {
    return okResponse(await this.backups.list(caller, query));
  }

  @Operation(routes.readJob)
  async read(
    @Input() { params, query }: InputOf<typeof routes.readJob>,
    @Caller() caller: Principal,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<JobView>> {
    if (query.wait === undefined) return okResponse(await this.backups.read(caller, params.job));
    return this.waits.withWait(query.wait, createCloseSignal(response), async (wait) =>
      okResponse(await this.waits.untilReliable(caller, params.job, wait)),
    );
  }

  @Operation(routes.cancelJob)
  async cancel(
    @Input() { params }: InputOf<typeof routes.cancelJob>,
    @Caller() caller: Principal,
  ): Promise<Answer<JobView>> {
    return acceptedResponse(await this.backups.cancel(caller, params.job));
  }

  @Operation(routes.retryJob)
  async retry(
    @Input() { params }: InputOf<typeof routes.retryJob>,
    @Caller() caller: Principal,
  ): Promise<Answer<AcceptedBackup>> {
    const acceptedBackup = await this.backups.retry(caller, params.job);
    return acceptedResponse(acceptedBackup, { Location: `/v1/jobs/${acceptedBackup.job.id}` });
  }
}
