import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import { type AttachedFile, readAttachments } from '@etcd-kloset/restore';
import { CliError } from '../../cli-error.ts';
import {
  adaptFilesToNewHost,
  findMemberInFiles,
  type HostIdentity,
  type NewHostSetup,
} from '../set-up-new-kubeadm-host.ts';
import { findSnapshotWithHostFiles } from '../find-member.ts';
import { type RecoveryContext, type Journal } from '../journal.ts';
import { type RecoverableMember } from '../member-folders.ts';
import { parsePeerAddress } from '../probe-peer-ports.ts';
import { selectAttachments } from '../restore-attachments.ts';
import { type RemoteHost } from './remote-hosts.ts';

/** Decides which attached files each host gets. Each snapshot's files are read once. */
export class AttachedFiles {
  readonly #context: RecoveryContext;
  readonly #snapshot: OpenedSnapshot | undefined;
  #own: Promise<AttachedFile[]> | undefined;
  #template: Promise<Template | undefined> | undefined;

  constructor(context: RecoveryContext, snapshot: OpenedSnapshot | undefined) {
    this.#context = context;
    this.#snapshot = snapshot;
  }

  /**
   * Returns the member that a blank host will have.
   *
   * @param oldAddresses the addresses of old members that no other host has
   * @throws CliError `recover.no-member`
   */
  async planBlankHost(
    host: RemoteHost,
    oldAddresses: readonly string[],
  ): Promise<{ member: RecoverableMember; newHost: NewHostSetup }> {
    const template = await this.#readTemplate();
    if (template === undefined) {
      throw new CliError(
        'recover.no-member',
        `${host.name} has no etcd, and no snapshot has the files of a kubeadm host`,
        {
          advice: `Only backups with --attach-preset kubeadm can set up a blank host. Leave ${host.name} out, and join it later with kubeadm.`,
        },
      );
    }
    const address = await host.run.chooseAddress([...oldAddresses, template.old.address]);
    const { files, setup } = adaptFilesToNewHost(template.files, template.old, {
      name: host.hostname,
      address,
    });
    return { member: (await findMemberInFiles(files))!, newHost: setup };
  }

  /**
   * Returns the attached files that a host lacks. They can contain CA keys, so only their names are sent for
   * this question.
   */
  async listMissing(
    { run }: Pick<RemoteHost, 'run'>,
    journal: Pick<Journal, 'host' | 'newHost'>,
  ): Promise<AttachedFile[]> {
    const wanted = await this.#listWanted(journal);
    const missing = await run.listMissingFiles(wanted.map((file) => ({ ...file, bytes: new Uint8Array(0) })));
    return wanted.filter(({ name }) => missing.includes(name));
  }

  async #listWanted({ host, newHost }: Pick<Journal, 'host' | 'newHost'>): Promise<AttachedFile[]> {
    if (newHost !== undefined) {
      const template = await this.#readTemplate();
      return template === undefined ? [] : adaptFilesToNewHost(template.files, template.old, newHost).files;
    }
    if (this.#snapshot === undefined || this.#snapshot.summary.attachments.length === 0) return [];
    return selectAttachments(
      await (this.#own ??= readAttachments(this.#snapshot, this.#context.signal)),
      host.name,
    );
  }

  #readTemplate(): Promise<Template | undefined> {
    return (this.#template ??= readAttachedHostFiles(this.#context, this.#snapshot));
  }
}

/** The files of one old host, from which blank hosts are set up. */
interface Template {
  readonly files: readonly AttachedFile[];
  readonly old: HostIdentity;
}

async function readAttachedHostFiles(
  context: RecoveryContext,
  snapshot: OpenedSnapshot | undefined,
): Promise<Template | undefined> {
  const source = snapshot && (await findSnapshotWithHostFiles(context, snapshot));
  const files =
    source === undefined ? [] : selectAttachments(await readAttachments(source, context.signal), undefined);
  const member = await findMemberInFiles(files);
  return member?.kind === 'kubeadm'
    ? { files, old: { name: member.name, address: parsePeerAddress(member.peerUrls) } }
    : undefined;
}
