import { networkInterfaces } from 'node:os';
import { probeForBackup, readAttachedFiles, requireUsableSpool } from '@etcd-kloset/backup';
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import { type HostProbe } from '@etcd-kloset/health';
import { findReachableAddress } from '@etcd-kloset/hosts';
import { type UnitContext } from './unit-context.ts';

export interface ProbedMember {
  readonly id: string;
  /** Empty until the member has started for the first time. */
  readonly name: string;
  readonly isAnswering: boolean;
  /** The host in the member's peer URL, unless that is a loopback address. */
  readonly address?: string | undefined;
}

export interface HostFacts extends HostProbe {
  /** Undefined unless this host reaches a quorum. */
  readonly members: readonly ProbedMember[] | undefined;
  /** The id of the member that runs on this host. */
  readonly memberId: string | undefined;
  /** Whether this is a control-plane host whose etcd runs on other hosts. */
  readonly isApiServerOnly: boolean;
}

/** Tests what a backup needs on this host: etcd, the key, the spool folder and the attached files. It makes no request to the store. */
export async function probeHost(context: UnitContext): Promise<HostFacts> {
  const host = context.settings.name;
  const { probe, obstacle, quorumLoss } = await probeForBackup(context.readEtcdConnection, context.signal);
  const { members = [], alarms } = probe ?? {};
  // k3s and RKE2 rename a member that rejoins, so its address identifies it too.
  const localMembers = members.filter(({ peerUrls }) => peerUrls.some(isLocalUrl));
  const ownMember =
    members.find(({ name }) => name === host) ?? (localMembers.length === 1 ? localMembers[0] : undefined);
  const databaseBytes = Math.max(0, ...members.map(({ status }) => status?.dbSize ?? 0));
  const error = obstacle ?? (await findLocalObstacle(context, databaseBytes));
  return {
    host,
    obstacle: error && {
      code: error.code,
      message: error.message.replaceAll(/\s*\n\s*/g, ' '),
      advice: error.advice,
    },
    quorumLoss,
    alarms: alarms && [...new Set(alarms.map(({ type }) => type))].sort(),
    members:
      probe?.quorum === true
        ? members.map(({ id, name, status, peerUrls }) => ({
            id,
            name,
            isAnswering: status !== undefined,
            address: findReachableAddress({ peerUrls })?.replaceAll(/[[\]]/g, ''),
          }))
        : undefined,
    memberId: ownMember?.id,
    isApiServerOnly: context.settings.apiServers?.includes(host) === true,
  };
}

function isLocalUrl(url: string): boolean {
  const address = URL.parse(url)?.hostname.replaceAll(/[[\]]/g, '');
  return Object.values(networkInterfaces()).some((addresses) =>
    addresses?.some((each) => each.address === address),
  );
}

async function findLocalObstacle(
  { backupOptions, renewKeys }: UnitContext,
  databaseBytes: number,
): Promise<KlosetError | undefined> {
  try {
    await renewKeys();
    requireUsableSpool(backupOptions.spoolFolder, databaseBytes);
    await readAttachedFiles(backupOptions, {});
    return undefined;
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return error;
  }
}
