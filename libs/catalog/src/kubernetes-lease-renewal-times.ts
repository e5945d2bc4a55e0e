import { type KeyEntry, type KeyVersion, viewSnapshot } from '@etcd-kloset/inspect';
import { decodeObject, type Json } from '@etcd-kloset/kubernetes';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import { revisionRange } from '@etcd-kloset/restore';

/** Only the most active Lease objects are read. The scheduler and the controller manager renew theirs every two seconds. */
const MAX_LEASES = 8;

export interface Renewal {
  readonly revision: number;
  readonly at: Date;
}

/**
 * Reads the renewals of Kubernetes Lease objects in a snapshot, by revision. Each carries its own time, so they date revisions where
 * there is no change log. The times come from different hosts, and may go back a little.
 *
 * @throws what {@link viewSnapshot} throws
 */
export async function readLeaseRenewals(
  snapshot: OpenedSnapshot,
  signal: AbortSignal | undefined,
): Promise<readonly Renewal[]> {
  const view = await viewSnapshot(snapshot, { signal });
  const { from } = revisionRange(snapshot.summary);
  const leases: KeyEntry[] = [];
  for (const prefix of view.kubernetes) {
    const range = { prefix: Buffer.from(`${prefix}leases/`, 'latin1'), signal };
    for await (const block of view.entries(range)) leases.push(...block);
  }
  const busiest = leases.sort((a, b) => b.version - a.version).slice(0, MAX_LEASES);
  const versions: KeyVersion[] = [];
  for (const { key } of busiest) versions.push(...(await view.versions(key)));
  const held = versions.filter(({ isDeleted, modRevision }) => !isDeleted && modRevision >= from);
  const renewals: Renewal[] = [];
  await view.read(
    held,
    (at, value) => {
      const time = Date.parse(readRenewTime(value) ?? '');
      if (!Number.isNaN(time)) renewals.push({ revision: held[at]!.modRevision, at: new Date(time) });
    },
    signal,
  );
  return renewals.sort((a, b) => a.revision - b.revision);
}

function readRenewTime(value: Uint8Array): string | undefined {
  const spec = decodeObject(value)?.object['spec'] as Readonly<Record<string, Json>> | undefined;
  return typeof spec?.['renewTime'] === 'string' ? spec['renewTime'] : undefined;
}
