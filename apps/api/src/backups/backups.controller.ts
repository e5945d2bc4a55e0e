import { type Principal, authorize } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/backups.ts';
import { type JobView } from '../contract/routes/backups.ts';
import { acceptedResponse, type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { type Page } from '../http/pagination.ts';
import { BackupsService } from './backups.service.ts';
import type { AcceptedBackup } from './assign-request-to-backup.ts';

@Controller()
export class BackupsController {
  @Inject(BackupsService) private readonly backups!: BackupsService;

  @Operation(routes.requestBackup)
  async request(
    @Input() { params, headers, body }: InputOf<typeof routes.requestBackup>,
    @Caller() caller: Principal,
  ): Promise<Answer<AcceptedBackup>> {
    // Confirming a new cluster ends the alarm about a data loss.
    if (body?.newCluster === true) authorize(caller, 'operator');
    const acceptedBackup = await this.backups.queueBackup(
      caller,
      params.cluster,
      body ?? {},
      headers['idempotency-key'],
    );
    return acceptedResponse(acceptedBackup, { Location: `/v1/jobs/${acceptedBackup.job.id}` });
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
    @Input() { params }: InputOf<typeof routes.readJob>,
    @Caller() caller: Principal,
  ): Promise<Answer<JobView>> {
    return okResponse(await this.backups.read(caller, params.job));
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
