import { BOOT, type Boot, createSecretPathRedactor } from '@etcd-kloset/platform';
import { Global, Module } from '@nestjs/common';
import { APP_FILTER, APP_INTERCEPTOR } from '@nestjs/core';
import { BODY_LIMITS, ContractInterceptor } from './contract.interceptor.ts';
import { FILE_NAMES } from './secret-paths-token.ts';
import { ProblemFilter } from './problem.filter.ts';

const BODY_TIMEOUT_MS = 20_000;

/** Validates every request against the route table, and turns every error into a problem response. */
@Global()
@Module({
  providers: [
    {
      provide: FILE_NAMES,
      useFactory: ({ config }: Boot) => createSecretPathRedactor(config),
      inject: [BOOT],
    },
    {
      provide: BODY_LIMITS,
      useFactory: ({ config }: Boot) => ({ bytes: config.api.bodyLimit, ms: BODY_TIMEOUT_MS }),
      inject: [BOOT],
    },
    { provide: APP_INTERCEPTOR, useClass: ContractInterceptor },
    { provide: APP_FILTER, useClass: ProblemFilter },
  ],
  exports: [FILE_NAMES],
})
export class HttpModule {}
