import { hash } from 'node:crypto';
import { listSnapshotsAroundPoint } from '@etcd-kloset/catalog';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { DISTRIBUTIONS, isPresetLocation } from '@etcd-kloset/hosts';
import {
  hasHostFilePart,
  hasHostFiles,
  type HostFilePart,
  listHostFileParts,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type AttachedFile, readAttachments } from '@etcd-kloset/restore';
import { describeLaterCopy } from '@etcd-kloset/restore-plan';
import { RecoverError } from '../errors.ts';
import { type AttachedLayout, detectAttachedLayout } from '../host/attached-layout.ts';
import { type HostIdentity } from '../host/identity-files.ts';
import { type Journal } from '../host/journal.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { parsePeerAddress } from '../host/probe-peer-ports.ts';
import { selectAttachmentsForHost, selectFilesForOtherHosts } from '../host/restore-attachments.ts';
import { type NewHostSetup } from '../host/set-up-new-kubeadm-host.ts';
import { listEtcdCaKeys } from './blank-host-requirements.ts';
import {
  listReplacementFiles,
  listReplacementRemarks,
  type Membership,
  planReplacement,
} from './blank-hosts.ts';
import { type Host, noMemberError } from './hosts.ts';
import { type Session } from './session.ts';

/** The files of one host that are attached to a snapshot. */
export interface HostFileSet extends AttachedLayout {
  readonly summary: OpenedSnapshot['summary'];
  readonly files: readonly AttachedFile[];
  /** The host that the files came from. Undefined unless it is a kubeadm host. */
  readonly origin: HostIdentity | undefined;
  /** Set if the files are from after the restore point, and the restore plan does not say so. */
  readonly laterCopyWarning?: string | undefined;
}

type SnapshotFilter = (summary: SnapshotSummary) => boolean;

/** How a host's files compare with the attached files that it should have. */
export interface FileComparison {
  readonly missing: readonly AttachedFile[];
  /** The lines that describe the comparison in a plan. */
  readonly lines: readonly string[];
}

/** Decides which attached files each host gets. Each snapshot's files are read once. */
export class AttachedFiles {
  readonly #session: Session;
  readonly #snapshot: OpenedSnapshot | undefined;
  readonly #sets = new Map<string, Promise<HostFileSet>>();
  #otherSnapshots: ReturnType<typeof listSnapshotsAroundPoint> | undefined;

  constructor(session: Session, snapshot: OpenedSnapshot | undefined) {
    this.#session = session;
    this.#snapshot = snapshot;
  }

  /**
   * Returns the host files of the restore point. If its snapshot has none, as after a remote backup or `--from-member`,
   * they come from the last snapshot before it that has some. Only if there is none, the fallback `newest` accepts the
   * first such snapshot after the restore point.
   *
   * @param hasFiles whether a snapshot has the files that the caller needs
   */
  async readHostFiles(
    fallback: 'newest' | 'earlier',
    hasFiles: SnapshotFilter = hasHostFiles,
  ): Promise<HostFileSet | undefined> {
    const snapshot = this.#snapshot;
    if (snapshot === undefined) return undefined;
    const ownSource = snapshot.earlier?.attachments ?? snapshot;
    if (hasFiles(ownSource.summary)) return this.#readOnce(ownSource.summary.id, () => this.#read(ownSource));
    const base = { cluster: snapshot.cluster, summary: (snapshot.baseSnapshot ?? snapshot).summary };
    const { preceding, earlier, later } = await (this.#otherSnapshots ??= listSnapshotsAroundPoint(
      base,
      snapshot.summary.revision,
    ));
    const earlierSource = preceding.findLast(hasFiles) ?? earlier.findLast(hasFiles);
    const source =
      earlierSource ?? (fallback === 'newest' ? [base.summary, ...later].find(hasFiles) : undefined);
    if (source === undefined) return undefined;
    return this.#readOnce(source.id, async () => {
      const { requireStore, report, isLocal } = this.#session;
      const hostFileSet = await this.#read(
        await requireStore().openSnapshot(source.id, source.cluster, report.warn),
      );
      if (source === earlierSource) return hostFileSet;
      const laterCopyWarning = describeLaterCopy(
        'host files',
        source.id,
        source.attachments.map(({ name }) => name),
      );
      // Without SSH, a blank host gets its files before the plan of the recovery is shown.
      if (isLocal) report.warn(laterCopyWarning);
      return { ...hostFileSet, laterCopyWarning };
    });
  }

  /**
   * Returns the files of a host that ran an etcd member. With an external etcd, they are not those of the control plane,
   * and the key of etcd's authority may come from yet another host.
   */
  async readMemberFiles(): Promise<HostFileSet | undefined> {
    const controlPlaneFiles = await this.readHostFiles('newest');
    const isEtcdElsewhere =
      controlPlaneFiles === undefined ||
      (controlPlaneFiles.controlPlane !== undefined && !hasHostFilePart(controlPlaneFiles.summary, 'etcd'));
    const hostFileSet = isEtcdElsewhere ? await this.#readPart('etcd') : controlPlaneFiles;
    if (hostFileSet === undefined || (isEtcdElsewhere && hostFileSet.member === undefined)) return undefined;
    const missingKeys = listEtcdCaKeys(hostFileSet).filter(
      (key) => !hostFileSet.files.some(({ name }) => name === key),
    );
    if (missingKeys.length === 0) return hostFileSet;
    const caFiles = await this.#readPart('etcd-ca');
    return {
      ...hostFileSet,
      files: [
        ...hostFileSet.files,
        ...(caFiles?.files ?? []).filter(({ name }) => missingKeys.includes(name)),
      ],
      laterCopyWarning: hostFileSet.laterCopyWarning ?? caFiles?.laterCopyWarning,
    };
  }

  /**
   * Returns the member that a host keeps, or undefined for a blank host. A host is also blank if it only has the empty
   * etcd that a package starts with its default configuration.
   *
   * @throws RecoverError `recover.no-member`
   */
  async findOwnMember(host: Host): Promise<RecoverableMember | undefined> {
    const { member, role, operations } = host;
    const hasDefaults = (each: RecoverableMember): boolean =>
      each.peerUrls.join() === 'http://localhost:2380';
    const canSetUpUnit = async (): Promise<boolean> => {
      if (this.#session.isLocal || this.#session.options.hostRoot !== undefined) return false;
      const lostHost = await this.readMemberFiles();
      return (
        lostHost?.member?.kind === 'systemd' &&
        lostHost.controlPlane === undefined &&
        !hasDefaults(lostHost.member)
      );
    };
    if (member === undefined) {
      if (role === 'blank' || (role === 'unknown' && host.cause === undefined && (await canSetUpUnit())))
        return undefined;
      throw noMemberError(host);
    }
    if (member.unit !== 'etcd.service' || !hasDefaults(member) || !(await canSetUpUnit())) return member;
    const { data } = await operations.inspectMember({ member });
    const isEmpty =
      typeof data === 'string' ? !(await operations.hasFile(`${member.dataDir}/member`)) : data.revision <= 1;
    return isEmpty ? undefined : member;
  }

  /**
   * Plans the etcd member and the node setup for a blank host (one without etcd), from the host files in a snapshot.
   *
   * @param oldAddresses the addresses of old members that no other host has
   * @throws RecoverError `recover.no-member`
   */
  async planBlankHost(
    host: Host,
    oldAddresses: readonly string[],
  ): Promise<{ member: RecoverableMember; newHost: NewHostSetup }> {
    const hostFileSet = await this.readMemberFiles();
    if (
      hostFileSet?.member === undefined ||
      DISTRIBUTIONS[hostFileSet.member.kind].ownRestore !== undefined
    ) {
      throw new RecoverError(
        'recover.no-member',
        `${host.name} has no etcd, and no snapshot has the files of a kubeadm host that ran etcd`,
        {
          advice:
            `If a control-plane host survives, leave ${host.name} out, and join it later with kubeadm. Otherwise copy /etc/kubernetes/pki from ` +
            'a backup of an old host, run `kubeadm init` and `kubeadm join` with it, and then recover those hosts. ' +
            'If etcd ran under systemd, install it as on the old hosts first. If `setup --endpoints` protected it, follow the recovery sheet.',
        },
      );
    }
    const { member, newHost } = await planReplacement(host, hostFileSet, oldAddresses);
    return { member: member!, newHost };
  }

  /** Compares a host with the files that it should have after the recovery in this journal. */
  async compareWithHost(
    host: Pick<Host, 'name' | 'operations'>,
    journal: Journal | { readonly host: RecoverableMember; newHost?: undefined; replacedFiles?: undefined },
  ): Promise<FileComparison> {
    const { host: member, replacedFiles = [] } = journal;
    if (journal.newHost !== undefined) {
      return compareWithBlankHost(
        host,
        await this.readMemberFiles(),
        journal.newHost,
        journal,
        replacedFiles,
      );
    }
    if (this.#snapshot === undefined || listHostFileParts(this.#snapshot.summary).length === 0)
      return NO_FILES;
    const selectFiles = ({ files }: HostFileSet): AttachedFile[] =>
      selectAttachmentsForHost(files, member.name).filter(({ name }) => !replacedFiles.includes(`/${name}`));
    const controlPlaneFiles = await this.readHostFiles('newest');
    const runsOnlyEtcd =
      controlPlaneFiles === undefined ||
      (member.apiServer === undefined &&
        ![undefined, parsePeerAddress(member.peerUrls)].includes(
          controlPlaneFiles.controlPlane?.apiServer.advertiseAddress,
        ) &&
        controlPlaneFiles.origin === undefined);
    // An upgrade renews every certificate, so in a rollback the differing files are no news.
    if (!runsOnlyEtcd) return compareSet(host, controlPlaneFiles, selectFiles, replacedFiles.length === 0);
    // Such a host must get neither the keys of Kubernetes, nor an authority's key that it was never given.
    const etcdFiles = await this.readHostFiles(
      'earlier',
      (each) => hasHostFilePart(each, 'etcd') && !hasHostFiles(each),
    );
    return compareSet(host, etcdFiles, (set) =>
      selectFiles(set).filter(({ name }) => isPresetLocation(name) && !listEtcdCaKeys(set).includes(name)),
    );
  }

  /** Like {@link compareWithHost}, for a control-plane host without a member. */
  async compareWithApiServerHost(
    host: Pick<Host, 'name' | 'operations'>,
    newHost: NewHostSetup | undefined,
    membership: Membership,
  ): Promise<FileComparison> {
    const hostFileSet = await this.readHostFiles('newest');
    return newHost === undefined
      ? compareSet(host, hostFileSet, (set) => selectFilesForOtherHosts(set.files))
      : compareWithBlankHost(host, hostFileSet, newHost, membership, []);
  }

  #readPart(part: HostFilePart): Promise<HostFileSet | undefined> {
    return this.readHostFiles('newest', (summary) => hasHostFilePart(summary, part));
  }

  #readOnce(snapshotId: string, read: () => Promise<HostFileSet>): Promise<HostFileSet> {
    if (!this.#sets.has(snapshotId)) this.#sets.set(snapshotId, read());
    return this.#sets.get(snapshotId)!;
  }

  async #read(sourceSnapshot: OpenedSnapshot): Promise<HostFileSet> {
    const files = await readAttachments(sourceSnapshot, this.#session.signal);
    const layout = await detectAttachedLayout(selectAttachmentsForHost(files, undefined));
    const { member } = layout;
    const originHostIdentity =
      member?.kind === 'kubeadm'
        ? { name: member.name, address: parsePeerAddress(member.peerUrls) }
        : undefined;
    return { ...layout, summary: sourceSnapshot.summary, files, origin: originHostIdentity };
  }
}

const NO_FILES: FileComparison = { missing: [], lines: [] };

async function compareWithBlankHost(
  host: Pick<Host, 'name' | 'operations'>,
  hostFileSet: HostFileSet | undefined,
  newHost: NewHostSetup,
  membership: Membership,
  replacedFiles: readonly string[],
): Promise<FileComparison> {
  if (hostFileSet === undefined) return NO_FILES;
  const { missing, lines } = await compareSet(host, hostFileSet, (set) =>
    listReplacementFiles(set, newHost, membership).filter(({ name }) => !replacedFiles.includes(`/${name}`)),
  );
  return { missing, lines: [...lines, ...listReplacementRemarks(host.name, hostFileSet, newHost)] };
}

async function compareSet(
  host: Pick<Host, 'name' | 'operations'>,
  hostFileSet: HostFileSet | undefined,
  selectFiles: (hostFileSet: HostFileSet) => readonly AttachedFile[],
  listsDifferingFiles = true,
): Promise<FileComparison> {
  if (hostFileSet === undefined) return NO_FILES;
  const { summary, laterCopyWarning } = hostFileSet;
  const { missing, lines } = await compareAttachedFilesWithHost(
    host,
    selectFiles(hostFileSet),
    summary.id,
    listsDifferingFiles,
  );
  return {
    missing,
    lines: laterCopyWarning === undefined ? lines : [...lines, `Warning: ${laterCopyWarning}`],
  };
}

/** The files can contain private keys, so only their names are sent to the host. */
export async function compareAttachedFilesWithHost(
  { name: host, operations }: Pick<Host, 'name' | 'operations'>,
  files: readonly AttachedFile[],
  snapshotId: string,
  listsDifferingFiles = true,
): Promise<FileComparison> {
  const comparison = await operations.compareFiles(
    files.map((file) => ({ ...file, bytes: new Uint8Array(0) })),
  );
  const differingFileNames = files
    .filter(({ name, bytes }) => ![undefined, hash('sha256', bytes)].includes(comparison.sha256s[name]))
    .map(({ name }) => name);
  const hasFile = await Promise.all(comparison.elsewhere.map((name) => operations.hasFile(`/${name}`)));
  const describeFiles = (text: string, names: readonly string[], suffix = ''): string[] =>
    names.length === 0 ? [] : [`${text}: ${names.map((name) => `/${name}`).join(', ')}${suffix}`];
  return {
    missing: files.filter(({ name }) => comparison.missing.includes(name)),
    lines: [
      ...describeFiles(`The recovery gives ${host} the attached files that it lacks`, comparison.missing),
      ...describeFiles(
        `It leaves ${formatCountWithNoun(differingFileNames.length, 'file')} on ${host} unchanged, although the backup has other content`,
        listsDifferingFiles ? differingFileNames : [],
      ),
      ...describeFiles(
        'Not restored, because they are outside the folders of every preset',
        comparison.elsewhere.filter((_, index) => !hasFile[index]),
        `. \`restore ${snapshotId} --attachments DIR\` writes them into a folder.`,
      ),
    ],
  };
}
