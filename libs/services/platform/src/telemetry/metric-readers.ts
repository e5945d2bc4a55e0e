import {
  AggregationTemporality,
  type IMetricReader,
  InstrumentType,
  MetricReader,
  PeriodicExportingMetricReader,
  type PushMetricExporter,
} from '@opentelemetry/sdk-metrics';

type Environment = Readonly<Record<string, string | undefined>>;

const DEFAULT_MAX_SERIES = 2000;
/** A gauge has a series for each cluster, so OpenTelemetry's default would drop those of a large fleet. */
const MAX_GAUGE_SERIES = 100_000;

/** A reader that collects metrics on demand, for Prometheus scrapes. */
export class TextReader extends MetricReader {
  constructor() {
    super({
      aggregationTemporalitySelector: selectTemporality,
      cardinalitySelector: (type) =>
        type === InstrumentType.OBSERVABLE_GAUGE ? MAX_GAUGE_SERIES : DEFAULT_MAX_SERIES,
    });
  }

  protected override onForceFlush(): Promise<void> {
    return Promise.resolve();
  }

  protected override onShutdown(): Promise<void> {
    return Promise.resolve();
  }
}

/**
 * Gauges use delta temporality. A cumulative gauge would repeat its last value forever, so the backup age of
 * a removed or unreadable cluster would never grow.
 */
function selectTemporality(type: InstrumentType): AggregationTemporality {
  return type === InstrumentType.OBSERVABLE_GAUGE
    ? AggregationTemporality.DELTA
    : AggregationTemporality.CUMULATIVE;
}

/** Sends metrics over OTLP at an interval, when the environment says so. */
export async function createOtlpReaders(env: NodeJS.ProcessEnv): Promise<IMetricReader[]> {
  if (!isExportEnabled('metrics', env)) return [];
  const intervalMs = parsePositive(env.OTEL_METRIC_EXPORT_INTERVAL) ?? 60_000;
  const timeoutMs = parsePositive(env.OTEL_METRIC_EXPORT_TIMEOUT) ?? 30_000;
  return [
    new PeriodicExportingMetricReader({
      exporter: await createOtlpExporter(env),
      cardinalityLimits: { observableGauge: MAX_GAUGE_SERIES },
      exportIntervalMillis: intervalMs,
      exportTimeoutMillis: Math.min(timeoutMs, intervalMs),
    }),
  ];
}

/** Endpoint, headers, certificates and so on are read from the environment by the exporter itself. */
async function createOtlpExporter(env: NodeJS.ProcessEnv): Promise<PushMetricExporter> {
  const protocol = env.OTEL_EXPORTER_OTLP_METRICS_PROTOCOL ?? env.OTEL_EXPORTER_OTLP_PROTOCOL;
  const { OTLPMetricExporter } =
    protocol === 'grpc'
      ? await import('@opentelemetry/exporter-metrics-otlp-grpc')
      : protocol === 'http/json'
        ? await import('@opentelemetry/exporter-metrics-otlp-http')
        : await import('@opentelemetry/exporter-metrics-otlp-proto');
  const exporter: PushMetricExporter = new OTLPMetricExporter();
  const selectExporterTemporality = exporter.selectAggregationTemporality?.bind(exporter);
  exporter.selectAggregationTemporality = (type) =>
    type === InstrumentType.OBSERVABLE_GAUGE
      ? selectTemporality(type)
      : (selectExporterTemporality?.(type) ?? selectTemporality(type));
  return exporter;
}

export function parsePositive(text: string | undefined): number | undefined {
  const value = Number(text);
  return value > 0 ? value : undefined;
}

/**
 * Whether a signal is exported, which requires an endpoint or an exporter in OpenTelemetry's standard
 * variables. The standard default of a local collector would flood the log where there is none.
 */
export function isExportEnabled(signal: 'traces' | 'metrics', env: Environment): boolean {
  if (env.OTEL_SDK_DISABLED?.trim().toLowerCase() === 'true') return false;
  const upperCaseSignal = signal.toUpperCase();
  const exporterName = env[`OTEL_${upperCaseSignal}_EXPORTER`]?.trim();
  if (exporterName === 'none') return false;
  return (
    isSet(exporterName) ||
    isSet(env.OTEL_EXPORTER_OTLP_ENDPOINT) ||
    isSet(env[`OTEL_EXPORTER_OTLP_${upperCaseSignal}_ENDPOINT`])
  );
}

function isSet(value: string | undefined): boolean {
  return value !== undefined && value.trim() !== '';
}
