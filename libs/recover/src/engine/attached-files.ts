import { hash } from 'node:crypto';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { findNewestSnapshot, hasHostFiles } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type AttachedFile, readAttachments } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { type Journal } from '../host/journal.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { parsePeerAddress } from '../host/probe-peer-ports.ts';
import { selectAttachmentsForHost } from '../host/restore-attachments.ts';
import {
  adaptFilesToNewHost,
  detectMemberFromAttachedFiles,
  type HostIdentity,
  type NewHostSetup,
} from '../host/set-up-new-kubeadm-host.ts';
import { type Host } from './hosts.ts';
import { type Session } from './session.ts';

/** The files of one control-plane host that are attached to a snapshot. */
export interface HostFileSet {
  readonly summary: OpenedSnapshot['summary'];
  readonly files: readonly AttachedFile[];
  /** The host that the files came from. Undefined unless it is a kubeadm host. */
  readonly origin: HostIdentity | undefined;
}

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
  readonly #sets = new Map<string, Promise<HostFileSet | undefined>>();

  constructor(session: Session, snapshot: OpenedSnapshot | undefined) {
    this.#session = session;
    this.#snapshot = snapshot;
  }

  /**
   * Returns the host files of the restore point's snapshot. If it has none, as after a remote backup or `--from-member`,
   * it uses the newest snapshot that has host files. With the fallback `earlier`, only older snapshots are considered.
   */
  readHostFiles(fallback: 'newest' | 'earlier'): Promise<HostFileSet | undefined> {
    const snapshotChoice =
      this.#snapshot !== undefined && hasHostFiles(this.#snapshot.summary) ? 'own' : fallback;
    if (!this.#sets.has(snapshotChoice)) this.#sets.set(snapshotChoice, this.#findHostFiles(snapshotChoice));
    return this.#sets.get(snapshotChoice)!;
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
    const hostFileSet = await this.readHostFiles('newest');
    if (hostFileSet?.origin === undefined) {
      throw new RecoverError(
        'recover.no-member',
        `${host.name} has no etcd, and no snapshot has the files of a kubeadm host`,
        {
          advice:
            `If a control-plane host survives, leave ${host.name} out, and join it later with kubeadm. Otherwise copy /etc/kubernetes/pki from ` +
            'a backup of an old host, run `kubeadm init` and `kubeadm join` with it, and then recover those hosts.',
        },
      );
    }
    const address = await host.operations.chooseAddress([...oldAddresses, hostFileSet.origin.address]);
    const { files, setup: newHostSetup } = adaptFilesToNewHost(
      selectAttachmentsForHost(hostFileSet.files, undefined),
      hostFileSet.origin,
      {
        name: host.hostname,
        address,
      },
    );
    return { member: (await detectMemberFromAttachedFiles(files))!, newHost: newHostSetup };
  }

  /** Compares a host with the files that it should have after the recovery in this journal. */
  async compareWithHost(
    host: Pick<Host, 'name' | 'operations'>,
    journal: Pick<Journal, 'host' | 'newHost' | 'replacedFiles'>,
  ): Promise<FileComparison> {
    const { host: member, newHost: newHostSetup, replacedFiles = [] } = journal;
    const snapshotHasHostFiles = this.#snapshot !== undefined && hasHostFiles(this.#snapshot.summary);
    const hostFileSet =
      newHostSetup !== undefined || snapshotHasHostFiles ? await this.readHostFiles('newest') : undefined;
    if (hostFileSet === undefined) return { missing: [], lines: [] };
    const expectedFiles =
      newHostSetup === undefined
        ? selectAttachmentsForHost(hostFileSet.files, member.name)
        : adaptFilesToNewHost(
            selectAttachmentsForHost(hostFileSet.files, undefined),
            hostFileSet.origin!,
            newHostSetup,
          ).files;
    return compareAttachedFilesWithHost(
      host,
      expectedFiles.filter(({ name }) => !replacedFiles.includes(`/${name}`)),
      hostFileSet.summary.id,
    );
  }

  async #findHostFiles(snapshotChoice: 'own' | 'newest' | 'earlier'): Promise<HostFileSet | undefined> {
    const { requireStore, report, signal } = this.#session;
    let sourceSnapshot = this.#snapshot;
    if (sourceSnapshot !== undefined && snapshotChoice !== 'own') {
      const beforeSnapshotId = snapshotChoice === 'earlier' ? sourceSnapshot.summary.id : undefined;
      const summary = await findNewestSnapshot(sourceSnapshot.cluster, hasHostFiles, {
        before: beforeSnapshotId,
        limit: Infinity,
      });
      sourceSnapshot =
        summary && (await requireStore().openSnapshot(summary.id, summary.cluster, report.warn));
    }
    if (sourceSnapshot === undefined) return undefined;
    const files = await readAttachments(sourceSnapshot, signal);
    const member = await detectMemberFromAttachedFiles(selectAttachmentsForHost(files, undefined));
    const originHostIdentity =
      member?.kind === 'kubeadm'
        ? { name: member.name, address: parsePeerAddress(member.peerUrls) }
        : undefined;
    return { summary: sourceSnapshot.summary, files, origin: originHostIdentity };
  }
}

/** The files can contain private keys, so only their names are sent to the host. */
export async function compareAttachedFilesWithHost(
  { name: host, operations }: Pick<Host, 'name' | 'operations'>,
  files: readonly AttachedFile[],
  snapshotId: string,
): Promise<FileComparison> {
  const comparison = await operations.compareFiles(
    files.map((file) => ({ ...file, bytes: new Uint8Array(0) })),
  );
  const differingFileNames = files
    .filter(({ name, bytes }) => ![undefined, hash('sha256', bytes)].includes(comparison.sha256s[name]))
    .map(({ name }) => name);
  const describeFiles = (text: string, names: readonly string[], suffix = ''): string[] =>
    names.length === 0 ? [] : [`${text}: ${names.map((name) => `/${name}`).join(', ')}${suffix}`];
  return {
    missing: files.filter(({ name }) => comparison.missing.includes(name)),
    lines: [
      ...describeFiles(`The recovery gives ${host} the attached files that it lacks`, comparison.missing),
      ...describeFiles(
        `It leaves ${formatCountWithNoun(differingFileNames.length, 'file')} on ${host} unchanged, although the backup has other content`,
        differingFileNames,
      ),
      ...describeFiles(
        'Not restored, because they are outside the folders of every preset',
        comparison.elsewhere,
        `. \`restore ${snapshotId} --attachments DIR\` writes them into a folder.`,
      ),
    ],
  };
}
