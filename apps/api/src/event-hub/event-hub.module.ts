import { Module } from '@nestjs/common';
import { EventHubService } from './event-hub.service.ts';

/** The replica's one reader of the event stream, for HTTP clients, waiting requests and background tasks. */
@Module({ providers: [EventHubService], exports: [EventHubService] })
export class EventHubModule {}
