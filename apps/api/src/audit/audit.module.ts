import { Global, Module } from '@nestjs/common';
import { AccessLogService } from './access-log.service.ts';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { AuditReportService } from './audit-report.service.ts';
import { AuditController } from './audit.controller.ts';

/** The audit trail, to which most other modules write, and its report. */
@Global()
@Module({
  imports: [ClusterAccessModule],
  controllers: [AuditController],
  providers: [AccessLogService, AuditReportService],
  exports: [AccessLogService],
})
export class AuditModule {}
