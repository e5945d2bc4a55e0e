import { Global, Module } from '@nestjs/common';
import { AccessLogService } from './access-log.service.ts';

/** The audit trail, to which most other modules write. */
@Global()
@Module({
  providers: [AccessLogService],
  exports: [AccessLogService],
})
export class AuditModule {}
