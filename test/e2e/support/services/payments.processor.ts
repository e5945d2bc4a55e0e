import { type CloudEvent } from '@etcd-kloset/client';
import { Processor, WorkerHost } from '@nestjs/bullmq';
import { type Job } from 'bullmq';

@Processor('payments')
export class PaymentsProcessor extends WorkerHost {
  process({ data: event }: Job<CloudEvent>): Promise<string | undefined> {
    return Promise.resolve(event.type === 'backup.committed' ? event.data.result.snapshot : undefined);
  }
}
