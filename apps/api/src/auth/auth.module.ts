import { Module } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { AccessGuard } from './access.guard.ts';
import { ApiKeysService } from './api-keys.service.ts';
import { AuthService } from './auth.service.ts';
import { RateLimitService } from './rate-limit.service.ts';
import { SessionController } from './session.controller.ts';
import { SessionsService } from './sessions.service.ts';

/** Authentication, authorization, rate limits and browser sessions. Its guard protects every route. */
@Module({
  controllers: [SessionController],
  providers: [
    ApiKeysService,
    AuthService,
    SessionsService,
    RateLimitService,
    { provide: APP_GUARD, useClass: AccessGuard },
  ],
  exports: [AuthService, RateLimitService, SessionsService],
})
export class AuthModule {}
