import { Global, Module } from '@nestjs/common';
import { WriteQuotaService } from './write-quota.service.ts';

@Global()
@Module({ providers: [WriteQuotaService], exports: [WriteQuotaService] })
export class QuotasModule {}
