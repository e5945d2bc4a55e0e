import { Module } from '@nestjs/common';
import { OrdersService } from './orders.service.ts';

/** Requests to the maintenance worker, which has the key that the API lacks. */
@Module({ providers: [OrdersService], exports: [OrdersService] })
export class OrdersModule {}
