import { EtcdError } from '@etcd-kloset/etcd';
import { type HostContext } from '../host-context.ts';
import { connectToMemberOrReturnError } from './member-connection.ts';
import { type RecoverableMember } from './member-folders.ts';

const CONNECT_MS = 60_000;

/**
 * Deletes the restored leases of the control plane, whose holders have all been stopped. Otherwise the controller manager and the
 * scheduler would wait for their old leases to expire, and the Service `kubernetes` would list API servers that are gone.
 * This only saves time, so a failure is a warning.
 *
 * @param restoredRevision a lease that was renewed after this revision has a live holder, and stays
 */
export async function deleteStaleLeases(
  context: HostContext,
  host: RecoverableMember,
  restoredRevision: number,
): Promise<void> {
  if (host.apiServer === undefined || host.manifests.length === 0) return;
  const kubernetesKeyPrefix = `/${(host.apiServer.etcdPrefix ?? 'registry').replaceAll(/^\/|\/$/g, '')}`;
  const client = await connectToMemberOrReturnError(context, { host }, { retryTimeoutMs: CONNECT_MS });
  if (client instanceof EtcdError) return;
  try {
    for (const leaseKeyRange of [
      {
        key: Buffer.from(`${kubernetesKeyPrefix}/masterleases/`),
        rangeEnd: Buffer.from(`${kubernetesKeyPrefix}/masterleases0`),
      },
      { key: Buffer.from(`${kubernetesKeyPrefix}/leases/kube-system/kube-controller-manager`) },
      { key: Buffer.from(`${kubernetesKeyPrefix}/leases/kube-system/kube-scheduler`) },
    ]) {
      const { keys } = await client.readKeys({ ...leaseKeyRange, keysOnly: true });
      for (const { key, modRevision } of keys) {
        if (modRevision <= restoredRevision)
          await client.writeIf([{ key, modRevision }], [{ key, value: undefined }]);
      }
    }
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    context.report.warn(
      `the control plane's old leases could not be deleted, and stay until they expire: ${error.message}`,
    );
  } finally {
    client.close();
  }
}
