import { isIP } from 'node:net';
import { detectEtcdMember, type HostFiles, type HostKind, existsOnHost } from '@etcd-kloset/hosts';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import { findRestoreTool } from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { formatTime, plural } from '../output/format.ts';
import { findNewestSnapshot } from '../store/open-snapshot.ts';
import { confirmPlan, formatSteps } from './confirmation.ts';
import { findMemberInFiles } from './set-up-new-kubeadm-host.ts';
import { chooseTools } from './choose-tools.ts';
import { runsOnHostItself } from './run-on-host.ts';
import { type RecoveryContext } from './journal.ts';
import { listMemberFolders, type RecoverableMember } from './member-folders.ts';
import { listOwnAddresses, parsePeerAddress } from './probe-peer-ports.ts';
import { countRestoredBytes, requireSpace, requireThawed } from './preconditions.ts';
import { planAttachmentRestore, restoreAttachedFiles } from './restore-attachments.ts';

type RecoverInvocation = Invocation<typeof recoverOptions>;

/** The options that select a member, or override what was detected from the host's files. */
export type MemberOptions = Partial<
  Pick<
    RecoverInvocation['options'],
    'distribution' | 'member' | 'name' | 'initialAdvertisePeerUrls' | 'dataDir' | 'walDir'
  >
>;

/**
 * Finds this host's member. On a host without one, offers to restore the attached files of a lost host, and
 * finds the member in those.
 */
export async function findOrSetUpMember(
  invocation: RecoverInvocation,
  context: RecoveryContext,
  snapshot: OpenedSnapshot | undefined,
  kind: HostKind | undefined,
): Promise<RecoverableMember> {
  const { report } = invocation;
  try {
    return await findMember(invocation, context.files, kind);
  } catch (error) {
    const isWithout = error instanceof CliError && error.code === 'recover.no-member';
    if (!isWithout || (await existsOnHost(context.files, MICROK8S))) throw error;
    const withFiles = snapshot && (await findSnapshotWithHostFiles(context, snapshot));
    if (withFiles === undefined) throw error;
    const back = await planAttachmentRestore(context, withFiles, undefined);
    if (back.files.length === 0) throw error;
    const future = await findMemberInFiles(back.files);
    if (future !== undefined) await requireBlankHostReady(invocation, context, future, snapshot!);
    const { id, time } = withFiles.summary;
    report.explain(
      `${error.message}.\nSnapshot ${id} of ${formatTime(time)} has the files of a host attached. Continue only if this host replaces that host, with the same name and address.`,
    );
    const steps = formatSteps([{ what: `restore ${plural(back.files.length, 'attached file')}` }]);
    await confirmPlan(invocation, [...back.lines, steps].join('\n'));
    await restoreAttachedFiles(context, back, undefined);
    return findMember(invocation, context.files, kind);
  }
}

/** Checks what the recovery of a blank host needs, before the first file is written. */
async function requireBlankHostReady(
  invocation: RecoverInvocation,
  context: RecoveryContext,
  member: RecoverableMember,
  snapshot: OpenedSnapshot,
): Promise<void> {
  const { options } = invocation;
  const { restore } = await chooseTools(context, options.etcdutl, member, snapshot.summary.etcd.version);
  await findRestoreTool(restore, context.signal);
  await requireSpace(listMemberFolders(context.files, member)[0]!, countRestoredBytes(snapshot.summary));
  await requireThawed(snapshot, invocation);
  const address = parsePeerAddress(member.peerUrls);
  if (runsOnHostItself(context.files) && isIP(address) !== 0 && !listOwnAddresses().includes(address)) {
    context.report.warn(
      `the attached files are for the address ${address}, which this host does not have. \`recover --ssh\` adapts them to a new address`,
    );
  }
}

const MICROK8S = '/var/snap/microk8s';

/** Explains why no member was found, if there is a likelier reason than that this is the wrong host. */
export async function explainMissingMember(
  files: HostFiles,
  { distribution, member }: MemberOptions,
): Promise<string | undefined> {
  const byHand =
    'stop it, make a data directory with `restore --data-dir`, move that into place, and start it again.';
  if (await existsOnHost(files, MICROK8S)) {
    return `This host runs MicroK8s, whose snap starts its datastore from a script that \`recover\` cannot control. If that datastore is etcd and not dqlite, ${byHand}`;
  }
  if (distribution === undefined && member === undefined) return undefined;
  return `No manifest or unit here starts etcd directly or with \`docker run\`. If a script or a container engine starts it, ${byHand}`;
}

/**
 * Returns this snapshot if it has host files attached, or else the newest one that has. Remote backups and
 * `--from-member` attach none.
 */
export async function findSnapshotWithHostFiles(
  context: RecoveryContext,
  snapshot: OpenedSnapshot,
): Promise<OpenedSnapshot | undefined> {
  if (snapshot.summary.attachments.some(isHostFile)) return snapshot;
  const newest = await findNewestSnapshot(snapshot.cluster, ({ attachments }) =>
    attachments.some(isHostFile),
  );
  return newest && context.openSnapshot(newest.id, newest.cluster);
}

function isHostFile({ wholePath }: OpenedSnapshot['summary']['attachments'][number]): boolean {
  return wholePath === true;
}

/**
 * For each setting that detection can miss: the option that supplies it, and the question that asks for it.
 */
const MISSING = {
  name: { option: 'name', flag: '--name NAME', question: 'Name of the member on this host: ' },
  peerUrls: {
    option: 'initialAdvertisePeerUrls',
    flag: '--initial-advertise-peer-urls URL',
    question: 'Its peer URL, such as https://10.0.0.1:2380: ',
  },
  dataDir: { option: 'dataDir', flag: '--data-dir DIR', question: 'Its data directory: ' },
} as const;

/** @throws CliError `recover.no-member`; HostError */
export async function findMember(
  { options, report, ask }: Pick<RecoverInvocation, 'report' | 'ask'> & { readonly options: MemberOptions },
  files: HostFiles,
  kind: HostKind | undefined,
): Promise<RecoverableMember> {
  const { member, looked, missing, warnings } = await detectEtcdMember(files, {
    kind,
    member: options.member,
  });
  warnings.forEach(report.warn);
  if (member === undefined) {
    throw new CliError('recover.no-member', `found no etcd on this host; searched ${looked.join(', ')}`, {
      advice:
        (await explainMissingMember(files, options)) ??
        'Run this on a control-plane host, name its distribution with --distribution, or create a data directory with `restore --data-dir`.',
    });
  }
  // Command-line options override the detected values.
  const { name, initialAdvertisePeerUrls, dataDir, walDir } = options;
  const known = { name, initialAdvertisePeerUrls, dataDir };
  const left = missing.map((each) => MISSING[each]).filter(({ option }) => known[option] === undefined);
  for (const { option, question } of left) {
    known[option] = (await ask?.(question))?.trim() || undefined;
  }
  const unspecified = left.filter(({ option }) => known[option] === undefined);
  if (unspecified.length > 0) {
    throw new CliError(
      'recover.no-member',
      `some settings of this host's member cannot be read from ${member.toldBy}`,
      { advice: `Add ${unspecified.map(({ flag }) => flag).join(' ')}.` },
    );
  }
  return {
    ...member,
    name: known.name ?? member.name!,
    peerUrls: known.initialAdvertisePeerUrls?.split(',').map((url) => url.trim()) ?? member.peerUrls,
    dataDir: known.dataDir ?? member.dataDir!,
    walDir: walDir ?? member.walDir,
  };
}
