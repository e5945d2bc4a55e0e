/* Confirms that a host is a spare, and gives it the programs of a rehearsal. */
import path from 'node:path';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type Host } from '../hosts.ts';
import { createToolVersionCheck } from '../plan-participants.ts';
import { planRestoreToolInstallation } from '../provide-tools.ts';
import { type Session } from '../session.ts';
import { RecoverError } from '../../errors.ts';
import { parseMinor } from '../../host/choose-tools.ts';
import { type RecoverableMember } from '../../host/member-folders.ts';
import { ETCD_PEER_URL, ETCD_URL, MEMBER_NAME, type RehearsalJob } from '../../host/rehearsal/job.ts';
import { type RehearsalPlan } from './plan-rehearsal.ts';

/** @throws RecoverError `recover.not-spare` */
export async function requireSpare({ name, role, member, operations }: Host): Promise<void> {
  const signs: Record<Host['role'], string | undefined> = {
    member: `${member?.configuredIn ?? 'it'} configures an etcd member`,
    'api-server': 'it has an API server',
    worker: 'it is a Kubernetes node',
    blank: undefined,
    unknown: undefined,
  };
  const sign = signs[role] ?? (await operations.findClusterActivity());
  if (sign === undefined) return;
  throw new RecoverError('recover.not-spare', `${name} is not a spare: ${sign}`, {
    advice: 'Nothing was restored. Name a host that no cluster uses with --ssh.',
  });
}

/** @throws RecoverError `recover.no-tool` */
export async function providePrograms(
  session: Session,
  host: Host,
  { point: { snapshot }, apiServer, etcdImage }: RehearsalPlan,
  folder: string,
): Promise<RehearsalJob['tools']> {
  const { name, operations } = host;
  const { version } = snapshot.summary.etcd;
  const apiServerProblem = apiServer && (await operations.pullImage(apiServer.image));
  if (apiServerProblem !== undefined)
    throw new RecoverError(
      'recover.no-tool',
      `${name} cannot pull ${apiServer!.image}: ${apiServerProblem}`,
      {
        advice: 'Import that image into containerd there. A real recovery needs it too.',
      },
    );
  const member = describeMember(snapshot, etcdImage, folder);
  const [install] = await planRestoreToolInstallation(
    session,
    [{ name, operations, member }],
    version,
    await createToolVersionCheck(snapshot),
  );
  const { restore, etcd } = await install!();
  const foundVersion = etcd && (await operations.readEtcdVersion(etcd));
  if (etcd !== undefined && foundVersion !== undefined && parseMinor(foundVersion) >= parseMinor(version))
    return { restore, etcd };
  throw new RecoverError(
    'recover.no-tool',
    `${name} has no etcd${version === undefined ? '' : ` ${version}`}`,
    {
      advice:
        "Copy the programs of the cluster's etcd release to /usr/local/bin there. They must belong to root.",
    },
  );
}

function describeMember(
  { summary }: OpenedSnapshot,
  image: string | undefined,
  folder: string,
): RecoverableMember {
  return {
    kind: image === undefined ? 'systemd' : 'kubeadm',
    configuredIn: folder,
    name: MEMBER_NAME,
    peerUrls: [ETCD_PEER_URL],
    clientUrls: [ETCD_URL],
    dataDir: path.posix.join(folder, 'etcd'),
    version: summary.etcd.version,
    image,
    manifests: [],
    etcdServers: [],
    token: undefined,
    tls: undefined,
    walDir: undefined,
    owner: undefined,
    unit: undefined,
    apiServer: undefined,
  };
}
