import { pollUntil } from '@etcd-kloset/timing';
import { type HostContext } from '../host-context.ts';
import { type HostProbes } from './host-probes.ts';

const TIMEOUT_MS = 120_000;
const POLL_MS = 500;

/**
 * Waits until this host's API server is healthy. The wait only saves time later, so it also ends without an error if
 * the server cannot be asked or takes too long. The checks after the recovery report an unhealthy API server.
 */
export async function waitForApiServer(
  probes: Pick<HostProbes, 'findKubernetes' | 'getFromApiServer'>,
  { report, signal }: Pick<HostContext, 'report' | 'signal'>,
  timeoutMs = TIMEOUT_MS,
): Promise<void> {
  const localApiServerUrl = (await probes.findKubernetes())?.local;
  if (localApiServerUrl === undefined) return;
  const isHealthyOrUnauthorized = async (): Promise<boolean> => {
    const { ok, text } = await probes.getFromApiServer({ server: localApiServerUrl, path: '/healthz' });
    if (!ok) report.waitingFor('the API server is starting');
    // Also stop waiting on HTTP 401, because the certificate in the admin kubeconfig may have expired.
    return ok || text.startsWith('HTTP 401');
  };
  await pollUntil(isHealthyOrUnauthorized, {
    intervalMs: POLL_MS,
    timeoutMs,
    onTimeout: () => undefined,
    signal,
  });
}
