import { createBullBoard } from '@bull-board/api';
import { BullMQAdapter } from '@bull-board/api/bullMQAdapter';
import { ExpressAdapter } from '@bull-board/express';
import { isKlosetError } from '@etcd-kloset/errors';
import { type Logger } from '@etcd-kloset/platform';
import express, { type Express, type Router } from 'express';
import { type RequestHandler } from 'express';
import { PAGE_CSP_DIRECTIVES, createSecurityHeadersMiddleware } from '../http/middleware.ts';
import { type Queues } from '../queues/queues.ts';
import { type RedisMonitor } from '../redis/redis-monitor.ts';

const BASE = '/queues';

/**
 * Serves Bull Board behind the guard, because it has no authentication of its own.
 *
 * Backup queues are read-only: removing or retrying a child job by hand could lose a chunk or run two backups
 * at once.
 */
export function createBullBoardRouter(
  queues: Queues,
  redisMonitor: RedisMonitor,
  log: Logger,
  guard: RequestHandler,
): Router {
  const serverAdapter = new ExpressAdapter();
  serverAdapter.setBasePath(BASE);
  const dashboard = createBullBoard({
    queues: createQueueAdapters(queues),
    serverAdapter,
    options: { uiConfig: { boardTitle: 'etcd-kloset' } },
  });
  serverAdapter.setErrorHandler(createBoardErrorHandler(log));
  const boardRouter = serverAdapter.getRouter() as Express;
  boardRouter.disable('x-powered-by');
  const router = express.Router({ caseSensitive: true });
  router.use(
    BASE,
    guard,
    createSecurityHeadersMiddleware(PAGE_CSP_DIRECTIVES),
    (_request, _response, next) => {
      // A reload of the configuration may have added or removed webhooks.
      dashboard.replaceQueues(createQueueAdapters(queues));
      redisMonitor.runIfAvailable(() => Promise.resolve()).then(() => next(), next);
    },
  );
  router.use(BASE, boardRouter);
  return router;
}

function createQueueAdapters(queues: Queues): BullMQAdapter[] {
  return [
    new BullMQAdapter(queues.requests),
    ...queues.webhooks.configured.map((queue) => new BullMQAdapter(queue)),
    ...[
      queues.thaws,
      ...[queues.backups, queues.copies, queues.maintenance, queues.clusterTasks, queues.drills].flatMap(
        (queuesByStore) => [...queuesByStore.values()],
      ),
      ...queues.chunks,
    ].map((queue) => new BullMQAdapter(queue, { readOnlyMode: true, allowRetries: false })),
  ];
}

/** The error format that Bull Board's page expects. */
interface BoardError {
  readonly status: 400 | 500;
  readonly body: { readonly error: { readonly key: string }; readonly message: string };
}

/**
 * Replaces Bull Board's error handler, which answers 500 for invalid jobs and exposes messages and stack
 * traces.
 */
function createBoardErrorHandler(log: Pick<Logger, 'error'>): (error: Error) => BoardError {
  return (error) => {
    const isClientError = isInvalidJobError(error) || isBodyParserError(error);
    if (!isClientError) log.error('The queue dashboard failed.', { error });
    return {
      status: isClientError ? 400 : 500,
      body: {
        error: { key: 'ERRORS.INTERNAL_SERVER_ERROR' },
        message: isClientError ? error.message : 'Internal server error. See the API log.',
      },
    };
  };
}

/** Whether a job that was added by hand is invalid. */
function isInvalidJobError(error: Error): boolean {
  return isKlosetError(error) && ['job.invalid', 'job.too-large'].includes(error.code);
}

/** The body parser attaches a 4xx status to its errors. */
function isBodyParserError(error: Error): boolean {
  const { status } = error as { readonly status?: unknown };
  return typeof status === 'number' && status >= 400 && status < 500;
}
