import {
  context,
  type Context,
  createContextKey,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
  type Tracer,
} from '@opentelemetry/api';
import {
  type Job,
  type Span as JobSpan,
  SpanKind as JobSpanKind,
  type Telemetry as BullMQTelemetry,
} from 'bullmq';
import { BullMQOtel, BullMQOTelSpan } from 'bullmq-otel';
import { isKlosetError } from '@etcd-kloset/errors';
import { withoutSecrets } from '../logs/redact.ts';
import { type Logger, withLogFields } from '../logs/logger.ts';
import { failSpan } from './spans.ts';

/** Only this many chunk jobs are included in the trace of a backup attempt, which would otherwise grow too large. */
export const CHUNKS_IN_TRACE = 32;

/**
 * Adds a job of a large fan-out. The first jobs join the active trace, and each later one starts its own
 * trace with a link.
 *
 * @param sequence the job's number, from 0
 */
export function traceFanOutJob<T>(sequence: number, enqueue: () => T): T {
  return sequence < CHUNKS_IN_TRACE
    ? enqueue()
    : context.with(withSeparateTraceFlag(context.active()), enqueue);
}

const LINKED_CONTEXT_KEY = createContextKey('etcd-kloset.linked');

function hasSeparateTraceFlag(traceContext: Context): boolean {
  return traceContext.getValue(LINKED_CONTEXT_KEY) === true;
}

function withSeparateTraceFlag(traceContext: Context): Context {
  return traceContext.setValue(LINKED_CONTEXT_KEY, true);
}

function withoutSeparateTraceFlag(traceContext: Context): Context {
  return traceContext.deleteValue(LINKED_CONTEXT_KEY);
}

/** The errors with which a processor tells BullMQ that its job continues later. */
const JOB_DEFERRAL_ERRORS = new Set([
  'WaitingChildrenError',
  'WaitingError',
  'DelayedError',
  'RateLimitError',
]);

type AnyJob = Pick<Job, 'id' | 'queueName' | 'attemptsMade' | 'opts'> & { readonly data: unknown };

const IDENTIFYING_FIELDS = new Set([
  'request',
  'backup',
  'attempt',
  'sequence',
  'cluster',
  'store',
  'from',
  'to',
  'snapshot',
  'webhook',
]);

/**
 * Runs a job with its queue, id and subject added to log lines and to its span. A failure is logged in full
 * before BullMQ reduces it to one line.
 */
export async function withJobContext<T>(log: Logger, job: AnyJob, work: () => Promise<T>): Promise<T> {
  const identifyingFields = extractIdentifyingFields(job.data);
  const span = trace.getActiveSpan();
  for (const [name, value] of Object.entries(identifyingFields)) span?.setAttribute(`kloset.${name}`, value);
  return withLogFields({ queue: job.queueName, job: job.id, ...identifyingFields }, async () => {
    try {
      return await work();
    } catch (error) {
      if (error instanceof Error && JOB_DEFERRAL_ERRORS.has(error.name)) throw error;
      if (span !== undefined) failSpan(span, error);
      const failureLogFields = { tries: job.attemptsMade + 1, tries_at_most: job.opts.attempts ?? 1, error };
      const code = isKlosetError(error) ? error.code : undefined;
      if (code === 'job.interrupted') log.info('A job was returned to its queue.', failureLogFields);
      else if (code === 'backup.cancelled') log.info('A job was cancelled.', failureLogFields);
      else log.warn('A job failed.', failureLogFields);
      throw error;
    }
  });
}

/** The identifying fields of a job's data. */
function extractIdentifyingFields(data: unknown): Record<string, string | number> {
  if (typeof data !== 'object' || data === null) return {};
  const { chunk, cluster, ...jobFields } = data as Record<string, unknown>;
  // In chunk jobs, `cluster` is the folder id and not a readable name.
  const allFields = typeof chunk === 'object' ? { ...jobFields, ...chunk } : { ...jobFields, cluster };
  return Object.fromEntries(
    Object.entries(allFields).filter((entry): entry is [string, string | number] =>
      isIdentifyingField(...entry),
    ),
  );
}

function isIdentifyingField(name: string, value: unknown): boolean {
  return IDENTIFYING_FIELDS.has(name) && (typeof value === 'string' || typeof value === 'number');
}

/** The metadata key that marks a job as linked, next to the W3C trace headers. */
const LINK = 'kloset-link';

/**
 * BullMQ telemetry based on bullmq-otel, with three differences:
 * - Only adding and processing jobs create spans, not polling an empty queue.
 * - A job of a large fan-out starts a new trace with a link.
 * - A span gets an error status when its job fails.
 */
export function createJobTelemetry(tracer: Tracer): BullMQTelemetry<Context> {
  const { contextManager } = new BullMQOtel();
  return {
    tracer: {
      startSpan(name, options, parent) {
        if (options?.kind === JobSpanKind.CONSUMER) {
          return new RecordedJobSpan(startProcessingSpan(tracer, name, parent));
        }
        const isEnqueue = options?.kind === JobSpanKind.PRODUCER;
        if (!isEnqueue || hasSeparateTraceFlag(parent ?? contextManager.active())) return NO_JOB_SPAN;
        return new RecordedJobSpan(tracer.startSpan(name, { kind: SpanKind.PRODUCER }, parent));
      },
    },
    contextManager: {
      with: (traceContext, work) => contextManager.with(traceContext as Context, work),
      active: () => contextManager.active(),
      root: () => ROOT_CONTEXT,
      getMetadata(traceContext: Context) {
        const metadata = contextManager.getMetadata(traceContext);
        if (!hasSeparateTraceFlag(traceContext)) return metadata;
        return JSON.stringify({ ...(JSON.parse(metadata) as object), [LINK]: '1' });
      },
      // Ignore the worker's current context, which is unrelated to its next job.
      fromMetadata(_active: Context, metadata: string) {
        const producerContext = contextManager.fromMetadata(ROOT_CONTEXT, metadata);
        return LINK in (JSON.parse(metadata) as object)
          ? withSeparateTraceFlag(producerContext)
          : producerContext;
      },
    },
  };
}

function startProcessingSpan(tracer: Tracer, name: string, producerContext = ROOT_CONTEXT) {
  const kind = SpanKind.CONSUMER;
  const producerSpanContext = trace.getSpanContext(producerContext);
  if (producerSpanContext === undefined || !hasSeparateTraceFlag(producerContext))
    return tracer.startSpan(name, { kind }, producerContext);
  return tracer.startSpan(name, { kind, links: [{ context: producerSpanContext }] }, ROOT_CONTEXT);
}

function markSpanFailed(span: Span, message: string): void {
  span.setStatus({ code: SpanStatusCode.ERROR, message: withoutSecrets(message) });
}

type Attributes = Parameters<JobSpan['setAttributes']>[0];

/** A span for adding or processing a job. It omits the job's result and records its failure. */
class RecordedJobSpan extends BullMQOTelSpan {
  /** Jobs that this job adds join its trace, even if that trace is linked to another. */
  override setSpanOnContext(traceContext: Context): Context {
    return super.setSpanOnContext(withoutSeparateTraceFlag(traceContext));
  }

  override addEvent(name: string, attributes: Attributes = {}): void {
    const jobFailureReason = attributes['bullmq.job.failed.reason'];
    if (typeof jobFailureReason === 'string') markSpanFailed(this.span, jobFailureReason);
    this.span.addEvent(name);
  }

  override recordException(exception: Parameters<BullMQOTelSpan['recordException']>[0]): void {
    const message = typeof exception === 'string' ? exception : (exception.message ?? 'failed');
    markSpanFailed(this.span, message);
  }
}

const doNothing = (): void => undefined;

/** A no-op span that leaves the trace unchanged. */
const NO_JOB_SPAN: JobSpan<Context> = {
  setSpanOnContext: (traceContext) => traceContext,
  setAttribute: doNothing,
  setAttributes: doNothing,
  addEvent: doNothing,
  recordException: doNothing,
  end: doNothing,
};
