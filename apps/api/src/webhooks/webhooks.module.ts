import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { WebhooksController } from './webhooks.controller.ts';
import { WebhooksService } from './webhooks.service.ts';
import { WebhookTasks } from './webhooks.tasks.ts';

/** Delivers events to webhooks, and lists and tests them. */
@Module({
  imports: [ClusterAccessModule],
  controllers: [WebhooksController],
  providers: [WebhooksService, WebhookTasks],
})
export class WebhooksModule {}
