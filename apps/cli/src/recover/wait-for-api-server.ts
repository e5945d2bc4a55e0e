import { setTimeout as sleep } from 'node:timers/promises';
import { type HostProbes } from './checks/host-probes.ts';

const TIMEOUT_MS = 120_000;
const POLL_MS = 500;

/**
 * Waits until this host's API server is healthy. The wait only saves time later, so it also ends without an error if
 * the server cannot be asked or takes too long. The checks after the recovery report such a server.
 */
export async function waitForApiServer(
  probes: Pick<HostProbes, 'findKubernetes' | 'getFromApiServer'>,
  signal: AbortSignal,
  timeoutMs = TIMEOUT_MS,
): Promise<void> {
  const server = (await probes.findKubernetes())?.local;
  if (server === undefined) return;
  for (const until = Date.now() + timeoutMs; Date.now() < until;) {
    const { ok, text } = await probes.getFromApiServer({ server, path: '/healthz' });
    // The certificate in the admin kubeconfig may have expired.
    if (ok || text.startsWith('HTTP 401')) return;
    await sleep(POLL_MS, undefined, { signal });
  }
}
