import type { Principal } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/events.ts';
import { type DeadLetterView, type WebhookTestView, type WebhookView } from '../contract/routes/events.ts';
import { acceptedResponse, type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import type { Page } from '../http/pagination.ts';
import { WebhooksService } from './webhooks.service.ts';

@Controller()
export class WebhooksController {
  @Inject(WebhooksService) private readonly webhooks!: WebhooksService;

  @Operation(routes.listWebhooks)
  async listWebhooks(
    @Input() { query }: InputOf<typeof routes.listWebhooks>,
  ): Promise<Answer<Page<WebhookView>>> {
    return okResponse(await this.webhooks.list(query));
  }

  @Operation(routes.testWebhook)
  async sendTest(
    @Input() { params }: InputOf<typeof routes.testWebhook>,
    @Caller() caller: Principal,
  ): Promise<Answer<WebhookTestView>> {
    return okResponse(await this.webhooks.sendTest(caller, params.webhook));
  }

  @Operation(routes.listDeadLetters)
  async listDeadLetters(
    @Input() { query }: InputOf<typeof routes.listDeadLetters>,
  ): Promise<Answer<Page<DeadLetterView>>> {
    return okResponse(await this.webhooks.listDeadLetters(query));
  }

  @Operation(routes.retryDeadLetter)
  async retryDeadLetter(
    @Input() { params }: InputOf<typeof routes.retryDeadLetter>,
  ): Promise<Answer<undefined>> {
    await this.webhooks.retryDeadLetter(params.letter);
    return acceptedResponse(undefined);
  }
}
