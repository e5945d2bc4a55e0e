import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { withTimeout } from '@etcd-kloset/timing';
import { withoutSecrets } from '../logs/redact.ts';

interface ReadinessOptions extends CheckOptions {
  /** Whether a failure makes the process unready. Otherwise it is only reported. */
  readonly critical: boolean;
}

export interface HealthReport {
  readonly status: 'ok' | 'failed';
  readonly checks: Readonly<Record<string, CheckReport & { readonly critical: boolean }>>;
}

/** The named readiness and liveness checks of a process. */
export interface HealthRegistry {
  /** Registers a check of a dependency, such as Redis or a store. @returns a function that removes it */
  registerReadinessCheck(name: string, check: HealthCheck, options: ReadinessOptions): () => void;
  /** Registers a check of an internal part, such as a worker's loop, whose failure needs a restart. */
  registerLivenessCheck(name: string, check: HealthCheck, options?: CheckOptions): () => void;
  /**
   * Waits only for critical checks, because probes have short timeouts. The others report their last result.
   */
  checkReadiness(): Promise<HealthReport>;
  checkLiveness(): Promise<HealthReport>;
}

interface Registered {
  readonly critical: boolean;
  readonly runOrGetCached: () => Promise<CheckReport>;
  readonly getLastReport: () => CheckReport;
}

export function createHealthRegistry(): HealthRegistry {
  const readinessChecks = new Map<string, Registered>();
  const livenessChecks = new Map<string, Registered>();
  return {
    registerReadinessCheck: (name, check, { critical, ...options }) =>
      registerCheck(readinessChecks, name, { critical, ...createCachedCheck(name, check, options) }),
    registerLivenessCheck: (name, check, options = {}) =>
      registerCheck(livenessChecks, name, { critical: true, ...createCachedCheck(name, check, options) }),
    checkReadiness: () => buildReport(readinessChecks),
    checkLiveness: () => buildReport(livenessChecks),
  };
}

function registerCheck(checks: Map<string, Registered>, name: string, check: Registered): () => void {
  if (checks.has(name)) throw new Error(`there are two health checks called ${name}`);
  checks.set(name, check);
  return () => {
    if (checks.get(name) === check) checks.delete(name);
  };
}

async function buildReport(checks: ReadonlyMap<string, Registered>): Promise<HealthReport> {
  const nameAndReportPairs = await Promise.all(
    [...checks].map(async ([name, { critical, runOrGetCached, getLastReport }]) => {
      const pendingReport = runOrGetCached();
      return [name, { critical, ...(critical ? await pendingReport : getLastReport()) }] as const;
    }),
  );
  const hasCriticalFailure = nameAndReportPairs.some(
    ([, { status, critical }]) => critical && status === 'failed',
  );
  return { status: hasCriticalFailure ? 'failed' : 'ok', checks: Object.fromEntries(nameAndReportPairs) };
}

interface CheckOptions {
  /** A check that takes longer has failed. Default: 3 s. */
  readonly timeoutMs?: number;
  /** How long a result is cached. Default: 2 s. */
  readonly freshMs?: number;
}

type CheckDetails = Readonly<Record<string, string | number | boolean>>;

/** Resolves, optionally with details, if the check passes, and throws if it fails. */
export type HealthCheck = (signal: AbortSignal) => Promise<CheckDetails | undefined>;

interface CheckReport {
  /** `unknown` until the check has run once. */
  readonly status: 'ok' | 'failed' | 'unknown';
  /** The error code of a failure. Its message contains no secrets. */
  readonly code?: string;
  readonly message?: string;
  readonly details?: CheckDetails;
}

const TIMEOUT_MS = 3000;

const RESULT_CACHE_MS = 2000;

/** Wraps a check so that concurrent callers share one run and its result is cached briefly. */
function createCachedCheck(
  name: string,
  check: HealthCheck,
  { timeoutMs = TIMEOUT_MS, freshMs: cacheTtlMs = RESULT_CACHE_MS }: CheckOptions,
): { runOrGetCached: () => Promise<CheckReport>; getLastReport: () => CheckReport } {
  let runningCheck: Promise<CheckReport> | undefined;
  let lastReport: CheckReport = { status: 'unknown' };
  let staleAt = -Infinity;
  return {
    getLastReport: () => lastReport,
    runOrGetCached() {
      if (performance.now() < staleAt) return Promise.resolve(lastReport);
      runningCheck ??= runCheck(name, check, timeoutMs).then((report) => {
        lastReport = report;
        staleAt = performance.now() + cacheTtlMs;
        runningCheck = undefined;
        return report;
      });
      return runningCheck;
    },
  };
}

async function runCheck(name: string, check: HealthCheck, timeoutMs: number): Promise<CheckReport> {
  const timeoutAbortController = new AbortController();
  try {
    const details = await withTimeout(check(timeoutAbortController.signal), timeoutMs, () => {
      timeoutAbortController.abort();
      return new Error(`${name} did not answer within ${timeoutMs / 1000} s.`);
    });
    return details === undefined ? { status: 'ok' } : { status: 'ok', details };
  } catch (error) {
    const codeField = isKlosetError(error) ? { code: error.code } : {};
    return { status: 'failed', ...codeField, message: withoutSecrets(describeError(error)) };
  }
}
