import { context, diag, DiagLogLevel, propagation, trace } from '@opentelemetry/api';
import {
  defaultResource,
  detectResources,
  hostDetector,
  type Resource,
  resourceAttributesEnvDetector,
  resourceFromAttributes,
  serviceInstanceIdDetector,
  serviceNameEnvDetector,
} from '@opentelemetry/resources';
import { type Logger } from '../logs/logger.ts';
import { isExportEnabled } from './metric-readers.ts';

/** The OpenTelemetry SDK is global, so all services in a process share one instance. */
let runningTracer: { readonly serviceTokens: Set<symbol>; readonly stop: () => Promise<void> } | undefined;

/**
 * Starts exporting traces if the `OTEL_…` variables enable it. The exporters read `process.env` themselves.
 *
 * @returns a function that flushes and stops, or undefined if tracing is off
 */
export async function startTracing(
  service: string,
  env: NodeJS.ProcessEnv,
  log: Logger,
): Promise<(() => Promise<void>) | undefined> {
  if (!isExportEnabled('traces', env)) return undefined;
  runningTracer ??= { serviceTokens: new Set(), stop: await startSdk(service, log) };
  const { serviceTokens: servicesUsingSdk, stop } = runningTracer;
  const serviceSymbol = Symbol(service);
  servicesUsingSdk.add(serviceSymbol);
  return async () => {
    if (!servicesUsingSdk.delete(serviceSymbol) || servicesUsingSdk.size > 0) return;
    runningTracer = undefined;
    await stop();
  };
}

async function startSdk(service: string, log: Logger): Promise<() => Promise<void>> {
  // Loaded lazily, because the SDK is slow to load and usually unused.
  const { NodeSDK } = await import('@opentelemetry/sdk-node');
  const sdk = new NodeSDK({
    resource: await buildOtelResource(service),
    autoDetectResources: false,
    // Metrics and logs are set up separately.
    metricReaders: [],
    logRecordProcessors: [],
  });
  diag.setLogger(createDiagnosticsLogger(log), {
    logLevel: DiagLogLevel.WARN,
    suppressOverrideMessage: true,
  });
  sdk.start();
  return async () => {
    await sdk.shutdown();
    trace.disable();
    propagation.disable();
    context.disable();
    diag.disable();
  };
}

const REPEAT_MS = 60_000;

/** Logs OpenTelemetry's own warnings, each at most once a minute. */
function createDiagnosticsLogger(log: Logger): Parameters<typeof diag.setLogger>[0] {
  const lastWarnedAtByMessage = new Map<string, number>();
  const warnRateLimited = (message: string, ...extraArguments: unknown[]): void => {
    const now = Date.now();
    if (now - (lastWarnedAtByMessage.get(message) ?? 0) < REPEAT_MS) return;
    if (lastWarnedAtByMessage.size > 100) lastWarnedAtByMessage.clear();
    lastWarnedAtByMessage.set(message, now);
    log.warn('OpenTelemetry reports a problem.', { problem: message, details: extraArguments });
  };
  const ignoreMessage = (): void => undefined;
  return {
    error: warnRateLimited,
    warn: warnRateLimited,
    info: ignoreMessage,
    debug: ignoreMessage,
    verbose: ignoreMessage,
  };
}

/** Describes this process. `OTEL_SERVICE_NAME` and `OTEL_RESOURCE_ATTRIBUTES` override the defaults. */
export async function buildOtelResource(service: string): Promise<Resource> {
  const resource = defaultResource()
    .merge(
      resourceFromAttributes({
        'service.name': `etcd-kloset-${service}`,
        'service.namespace': 'etcd-kloset',
      }),
    )
    .merge(
      detectResources({
        detectors: [
          hostDetector,
          serviceInstanceIdDetector,
          resourceAttributesEnvDetector,
          serviceNameEnvDetector,
        ],
      }),
    );
  // The host's id is read asynchronously, and OpenTelemetry warns about any earlier use.
  await resource.waitForAsyncAttributes?.();
  return resource;
}
