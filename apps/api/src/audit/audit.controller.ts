import { type ClusterAudit, CSV_HEADER, formatAuditAsCsv } from '@etcd-kloset/audit';
import { type FileNames, type Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Res } from '@nestjs/common';
import { type Response } from 'express';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/audit.ts';
import { type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { type Page } from '../http/pagination.ts';
import { FILE_NAMES } from '../http/secret-paths-token.ts';
import { createCloseSignal, streamBodyAndEnd } from '../http/stream-response.ts';
import { AuditReportService } from './audit-report.service.ts';

@Controller()
export class AuditController {
  @Inject(AuditReportService) private readonly reports!: AuditReportService;
  @Inject(FILE_NAMES) private readonly fileNames!: FileNames;

  @Operation(routes.readAuditReport)
  async read(
    @Input() { query }: InputOf<typeof routes.readAuditReport>,
    @Caller() caller: Principal,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<Page<ClusterAudit>>> {
    return okResponse(await this.reports.read(caller, query, createCloseSignal(response)));
  }

  @Operation(routes.exportAuditReport)
  async export(
    @Input() { query: { user = '', ...query } }: InputOf<typeof routes.exportAuditReport>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    const signal = createCloseSignal(response);
    const readPage = async (cursor?: string): Promise<Page<ClusterAudit>> =>
      this.fileNames.redactUnlessAdmin(
        caller,
        await this.reports.read(caller, { ...query, limit: 10, cursor }, signal),
      );
    // The first page is read before the headers are set, so that its errors get a problem document.
    const firstPage = await readPage();
    response.status(200).attachment('etcd-kloset-audit.csv');
    await streamBodyAndEnd(response, encodeCsv(firstPage, readPage, user));
  }
}

async function* encodeCsv(
  firstPage: Page<ClusterAudit>,
  readPage: (cursor: string) => Promise<Page<ClusterAudit>>,
  user: string,
): AsyncGenerator<Buffer> {
  yield Buffer.from(`${CSV_HEADER}\n`);
  for (let page = firstPage; ; page = await readPage(page.next)) {
    for (const audit of page.items) {
      const access = audit.access.filter(({ actor }) => actor.toLowerCase().includes(user.toLowerCase()));
      yield Buffer.from(`${formatAuditAsCsv({ ...audit, access }).join('\n')}\n`);
    }
    if (page.next === undefined) return;
  }
}
