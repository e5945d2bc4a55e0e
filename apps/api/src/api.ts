import { type AddressInfo } from 'node:net';
import {
  type Boot,
  createNestLogger,
  createTracingMiddleware,
  type FileNames,
  PlatformError,
  toListenOptions,
} from '@etcd-kloset/platform';
import { type DynamicModule, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ExpressAdapter, type NestExpressApplication } from '@nestjs/platform-express';
import express, { type ErrorRequestHandler, type Express, type RequestHandler } from 'express';
import { ApiError } from './api-error.ts';
import { createApiModule } from './api.module.ts';
import { createAdminPageGuard } from './auth/access.guard.ts';
import { AuthService } from './auth/auth.service.ts';
import { RateLimitService } from './auth/rate-limit.service.ts';
import { acceptTls } from './http/accept-tls.ts';
import { applyConnectionLimits } from './http/connection-limits.ts';
import { FILE_NAMES } from './http/secret-paths-token.ts';
import {
  createRequestLogMiddleware,
  rejectMalformedRequest,
  createSecurityHeadersMiddleware,
} from './http/middleware.ts';
import { getRequestContext } from './http/operation.ts';
import { sendProblem } from './http/problem.filter.ts';
import { createConsoleRouter } from './pages/console.ts';
import { createSwaggerRouter } from './pages/swagger-ui.ts';
import { createBullBoardRouter } from './pages/bull-board.ts';
import { startRedisOutageMonitor } from './notifier/problem-monitor.ts';
import { Queues } from './queues/queues.ts';
import { RedisMonitor } from './redis/redis-monitor.ts';
import { acceptUpgrades } from './relay/accept-upgrades.ts';
import { RelayService } from './relay/relay.service.ts';

export interface Api {
  /** Starts listening and starts the background tasks. @returns the URL */
  listen(): Promise<string>;
  /** The URL of the server. @throws before `listen` has resolved */
  readonly url: string;
  /** Waits for running requests and shuts down. The resources in `Boot`, such as Redis and the stores, stay open. */
  close(): Promise<void>;
}

/** Creates the API in this process. With port 0 in the configuration it picks a free port. */
export async function createApi(boot: Boot): Promise<Api> {
  const app = await createApplication(createApiModule(boot), boot);
  return {
    async listen() {
      await startListening(app, boot);
      return getServerUrl(app);
    },
    get url() {
      return getServerUrl(app);
    },
    close: () => app.close(),
  };
}

/** The application factory for `runService` and `startService`. The module must include `createApiModule`. */
export async function startApi(module: DynamicModule, boot: Boot): Promise<INestApplicationContext> {
  const app = await createApplication(module, boot);
  await startListening(app, boot);
  boot.log.info('Listening.', { url: getServerUrl(app), keys: boot.config.api.keys.length });
  return app;
}

startApi.whileWaitingForRedis = startRedisOutageMonitor;

async function startListening(app: NestExpressApplication, { config }: Boot): Promise<void> {
  const { host, port } = config.api.listen;
  try {
    const options = toListenOptions({ host, port });
    await (options.host === undefined ? app.listen(port) : app.listen(port, options.host));
  } catch (cause) {
    // The background tasks are already running, and must stop before Redis and the stores are closed.
    await app.close();
    throw new PlatformError('api.cannot-listen', `The API cannot listen on ${host}:${port}.`, {
      advice: 'Set api.listen (ETCD_KLOSET_API_LISTEN_PORT) to a free address and port.',
      cause,
    });
  }
}

function getServerUrl(app: NestExpressApplication): string {
  const address = app.getHttpServer().address() as AddressInfo | null;
  if (address === null) throw new Error('The API server is not listening.');
  const host = address.family === 'IPv6' ? `[${address.address}]` : address.address;
  return `http://${host}:${address.port}`;
}

/** Creates the HTTP application without listening. @param module must include `createApiModule` */
async function createApplication(module: DynamicModule, boot: Boot): Promise<NestExpressApplication> {
  const { tls } = boot.config.api;
  // The X.509 library is loaded only if it is needed.
  const certificate = tls && (await (await import('./http/issue-certificate.ts')).issueCertificate(tls));
  const expressAdapter = new ExpressAdapter(createExpressApp(boot));
  // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- Nest's options are a plain object
  const app = await NestFactory.create<NestExpressApplication>(module, expressAdapter, {
    // Bodies are read only after authorization, see `read-body.ts`.
    bodyParser: false,
    logger: createNestLogger(boot.log),
    abortOnError: false,
  });
  const rateLimits = app.get(RateLimitService);
  const secretPathRedactor = app.get<FileNames>(FILE_NAMES);
  const expressApp = app.getHttpAdapter().getInstance();
  expressApp.use(
    createRequestLogMiddleware(boot),
    createTracingMiddleware(boot.telemetry.tracer, (request) => getRequestContext(request).route?.path),
    createSecurityHeadersMiddleware(),
    rejectMalformedRequest,
    refuseWhenStopping(boot),
  );
  expressApp.use(createConsoleRouter());
  expressApp.use(createSwaggerRouter(rateLimits));
  const adminPageGuard = createAdminPageGuard(boot, app.get(AuthService), rateLimits);
  expressApp.use(createBullBoardRouter(app.get(Queues), app.get(RedisMonitor), boot.log, adminPageGuard));
  expressApp.use(((error: unknown, request, response, _next) => {
    sendProblem(error, request, response, boot.log, secretPathRedactor);
  }) satisfies ErrorRequestHandler);
  acceptUpgrades(app.getHttpServer(), app.get(RelayService));
  applyConnectionLimits(app.getHttpServer(), boot.shutdownController);
  if (certificate !== undefined) acceptTls(app.getHttpServer(), certificate, boot.shutdownController.asked);
  return app;
}

/** Creates the Express application. Its settings must be applied before the first `use`, which creates the router. */
function createExpressApp({ config }: Pick<Boot, 'config'>): Express {
  const expressApp = express();
  expressApp.disable('x-powered-by');
  // Paths must match the OpenAPI document exactly.
  expressApp.enable('strict routing');
  expressApp.enable('case sensitive routing');
  expressApp.disable('etag');
  expressApp.set('query parser', false);
  expressApp.set('trust proxy', config.api.trustedProxies);
  return expressApp;
}

/** Rejects requests that arrive on keep-alive connections during shutdown. */
function refuseWhenStopping({ shutdownController }: Pick<Boot, 'shutdownController'>): RequestHandler {
  return (request, response, next) => {
    if (!shutdownController.asked.aborted || request.path === '/healthz') {
      next();
      return;
    }
    response.setHeader('Connection', 'close');
    next(
      new ApiError('service.stopping', 'The service is shutting down.', {
        advice: 'Retry on another replica, or when this one has restarted.',
        retryable: true,
      }),
    );
  };
}
