/* Lists what a recovery onto new hosts needs besides etcd's data, and whether the store has it. */
import { decodeText } from '@etcd-kloset/errors';
import { DISTRIBUTIONS, type HostKind } from '@etcd-kloset/hosts';
import { listSecretReadProblems } from '@etcd-kloset/inspect';
import {
  type Cluster,
  findNewestSnapshot,
  hasHostFilePart,
  type HostFilePart,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { findEncryptionConfigs } from '@etcd-kloset/kubernetes';
import { openSnapshot, readAttachments } from '@etcd-kloset/restore';
import { isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';
import { type SetupCheck } from './check-hosts.ts';

const NAME = 'total loss';
const ENCRYPTION_KEYS = 'the keys of the encrypted Secrets';

/** @returns one check for each thing. A missing one is a warning, because the backups still protect etcd's data */
export async function checkTotalLoss(
  cluster: Cluster,
  kind: HostKind | undefined,
  signal: AbortSignal,
): Promise<SetupCheck[]> {
  const latest = await findNewestSnapshot(cluster, () => true);
  if (latest === undefined) return [];
  const findPart = (part: HostFilePart): Promise<SnapshotSummary | undefined> =>
    findNewestSnapshot(cluster, (summary) => hasHostFilePart(summary, part));
  if (kind === undefined)
    return [
      toCheck(
        "etcd's configuration",
        false,
        'Keep your own copy of the files that start etcd, and of its certificates, outside the host.',
      ),
    ];
  const hasOwnRestore = DISTRIBUTIONS[kind].ownRestore !== undefined;
  const checks: SetupCheck[] = [];
  if (isKubernetesSnapshot(latest)) {
    const controlPlane = await findPart('control-plane');
    const remedy =
      controlPlane === undefined
        ? 'Run this command again, and also name the hosts of the API servers in --ssh.'
        : 'Keep your own copy outside the cluster.';
    for (const [subject, isAmong] of Object.entries(
      DISTRIBUTIONS[hasOwnRestore ? kind : 'kubeadm'].preset.essentialFiles,
    ))
      checks.push(toCheck(subject, isAmong(controlPlane?.attachments.map(({ name }) => name) ?? []), remedy));
    if (latest.kubernetes?.encrypted.length !== 0)
      checks.push(
        controlPlane === undefined
          ? toCheck(ENCRYPTION_KEYS, false, remedy)
          : await checkEncryptionKeys(cluster, latest, controlPlane, signal),
      );
  }
  if (hasOwnRestore) return checks;
  checks.push(
    toCheck(
      "etcd's configuration",
      (await findPart('etcd')) !== undefined,
      'Run this command again, and also name the etcd hosts in --ssh.',
    ),
  );
  if (latest.etcd.members.some(({ peerUrls }) => peerUrls.some((url) => url.startsWith('https:'))))
    checks.push(
      toCheck(
        "the key of etcd's certificate authority",
        (await findPart('etcd-ca')) !== undefined,
        'New members need certificates. Name the etcd host that has the key in --ssh, or keep your own copy.',
      ),
    );
  return checks;
}

export function isMissingForTotalLoss({ name, status }: SetupCheck): boolean {
  return name === NAME && status === 'warning';
}

async function checkEncryptionKeys(
  { store, ring }: Cluster,
  latest: SnapshotSummary,
  controlPlane: SnapshotSummary,
  signal: AbortSignal,
): Promise<SetupCheck> {
  if (ring.role !== 'owner')
    return { name: NAME, status: 'skipped', detail: `only the owner key can test ${ENCRYPTION_KEYS}` };
  const snapshot = await openSnapshot(store, ring, latest.id, latest.cluster);
  const files = await readAttachments(
    await openSnapshot(store, ring, controlPlane.id, latest.cluster),
    signal,
  );
  const remedy =
    'Keep your own copy of these keys, or of the KMS plugin and its access, outside the cluster.';
  let check = toCheck(ENCRYPTION_KEYS, false, remedy);
  for (const config of files.flatMap(({ bytes }) => findEncryptionConfigs(decodeText(bytes)))) {
    const problems = await listSecretReadProblems(snapshot, config, signal);
    if (problems.length === 0) return toCheck(ENCRYPTION_KEYS, true, remedy);
    check = {
      ...check,
      detail: `the backup's keys did not decrypt every Secret: ${problems.map(({ reason }) => reason).join('; ')}`,
    };
  }
  return check;
}

function toCheck(subject: string, isBackedUp: boolean, remedy: string): SetupCheck {
  return isBackedUp
    ? { name: NAME, status: 'passed', detail: `the backup has ${subject}` }
    : { name: NAME, status: 'warning', detail: `no backup has ${subject}`, remedy };
}
