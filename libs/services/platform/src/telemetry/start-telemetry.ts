import { mapWithYields, withTimeoutOr } from '@etcd-kloset/timing';
import { type Context, type Meter, trace, type Tracer } from '@opentelemetry/api';
import { PrometheusSerializer } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import type { Telemetry as BullMQTelemetry } from 'bullmq';
import { type Logger } from '../logs/logger.ts';
import { createInstruments } from './instruments.ts';
import { createJobTelemetry } from './job-telemetry.ts';
import { createOtlpReaders, parsePositive, TextReader } from './metric-readers.ts';
import { type Metrics, METRICS, registerProcessMetrics } from './metrics.ts';
import { buildOtelResource, startTracing } from './tracing.ts';

/** Traces and metrics of one process. */
export interface Telemetry {
  readonly tracer: Tracer;
  readonly meter: Meter;
  readonly metrics: Metrics;
  /** For queues and workers: carries the trace through jobs; undefined when nothing is traced. */
  readonly bullmq: BullMQTelemetry<Context> | undefined;
  /** Metrics in the text format of Prometheus. */
  renderPrometheusMetrics(): Promise<string>;
  /** Flushes pending telemetry and stops. */
  shutdown(): Promise<void>;
}

const NAME = 'etcd-kloset';
/** How long shutdown waits for the collector, unless `OTEL_EXPORTER_OTLP_TIMEOUT` is set. */
const FLUSH_TIMEOUT_MS = 3000;

/**
 * Starts OTLP traces and metrics as the `OTEL_…` variables specify. Prometheus metrics are always available.
 * Call it before loading anything that is traced.
 */
export async function startTelemetry(
  service: string,
  env: NodeJS.ProcessEnv,
  log: Logger,
): Promise<Telemetry> {
  const endTracing = await startTracing(service, env, log);
  const prometheusReader = new TextReader();
  const meterProvider = new MeterProvider({
    resource: await buildOtelResource(service),
    readers: [prometheusReader, ...(await createOtlpReaders(env))],
  });
  const meter = meterProvider.getMeter(NAME);
  const metrics = createInstruments(meter, METRICS, (metric, error) => {
    log.warn('A metric could not be read.', { metric, error });
  });
  const stopProcessMetrics = registerProcessMetrics(metrics);
  const tracer = trace.getTracer(NAME);
  // No name prefix and no constant labels.
  const prometheusSerializer = new PrometheusSerializer('', false, undefined, true, true);
  return {
    tracer,
    meter,
    metrics,
    bullmq: endTracing === undefined ? undefined : createJobTelemetry(tracer),
    async renderPrometheusMetrics() {
      const { resourceMetrics, errors } = await prometheusReader.collect();
      for (const error of errors) log.warn('Not all metrics could be read.', { error });
      // The metrics are serialized one at a time, because those of a large fleet take long.
      const parts = resourceMetrics.scopeMetrics.flatMap(({ scope, metrics: scopeMetrics }) =>
        scopeMetrics
          .filter(({ dataPoints }) => dataPoints.length > 0)
          .map((metric) => ({ ...resourceMetrics, scopeMetrics: [{ scope, metrics: [metric] }] })),
      );
      return (await mapWithYields(parts, (part) => prometheusSerializer.serialize(part))).join('');
    },
    async shutdown() {
      stopProcessMetrics();
      const pendingFlush = Promise.all([meterProvider.shutdown(), endTracing?.()]);
      await flushWithTimeout(
        pendingFlush,
        parsePositive(env.OTEL_EXPORTER_OTLP_TIMEOUT) ?? FLUSH_TIMEOUT_MS,
        log,
      );
    },
  };
}

/** Flushes telemetry with a timeout, so that an unavailable collector does not delay shutdown for long. */
async function flushWithTimeout(
  pendingFlush: Promise<unknown>,
  timeoutMs: number,
  log: Logger,
): Promise<void> {
  const flushPromise = pendingFlush.then(
    () => undefined,
    (error: unknown) => log.warn('Could not flush the remaining telemetry.', { error }),
  );
  await withTimeoutOr(flushPromise, timeoutMs, () => {
    log.warn('Could not flush the remaining telemetry, because the collector does not answer.');
  });
}
