import { Global, Module } from '@nestjs/common';
import { AccessLogService } from './access-log.service.ts';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { AuditReportService } from './audit-report.service.ts';
import { AuditController } from './audit.controller.ts';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { AuditInterceptor } from './audit.interceptor.ts';

/** The audit trail and its report. */
@Global()
@Module({
  imports: [ClusterAccessModule, StoreIndexModule],
  controllers: [AuditController],
  providers: [AccessLogService, AuditReportService, { provide: APP_INTERCEPTOR, useClass: AuditInterceptor }],
  exports: [AccessLogService],
})
export class AuditModule {}
