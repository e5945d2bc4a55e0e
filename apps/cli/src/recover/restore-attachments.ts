import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { type HostFiles } from '@etcd-kloset/hosts';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import {
  type AttachedFile,
  selectSharedHostFiles,
  compareAttachmentsWithHost,
  restoreHostFiles,
  type RestoredHostFile,
  readAttachments,
  removeRestoredHostFiles,
} from '@etcd-kloset/restore';
import { plural } from '../output/format.ts';
import { HELD_MANIFESTS_FOLDER } from './host-control.ts';
import { type RecoveryContext, type Journal, STATE_FOLDER, writeStateFile } from './journal.ts';
import { isFolder } from './member-folders.ts';

/**
 * The kubelet starts a pod as soon as its manifest is in this folder, so manifests are held back until etcd
 * has its data.
 */
const MANIFESTS = /^etc\/kubernetes\/manifests\//;

/** The attached files to restore, and the lines that describe them in the plan. */
interface AttachmentRestorePlan {
  readonly files: readonly AttachedFile[];
  readonly lines: readonly string[];
}

/**
 * Finds the certificates, keys and configuration that a preset attached and this host lacks. A host other
 * than the one that was backed up gets only the files that all hosts share.
 *
 * @param member the name of this host's member. Undefined for a blank host that replaces a lost one: it gets
 * all files, and its manifests go to the folder of held manifests
 */
export async function planAttachmentRestore(
  { files, signal }: Pick<RecoveryContext, 'files' | 'signal'>,
  snapshot: OpenedSnapshot,
  member: string | undefined,
): Promise<AttachmentRestorePlan> {
  if (snapshot.summary.attachments.length === 0) return { files: [], lines: [] };
  const wanted = selectAttachments(await readAttachments(snapshot, signal), member);
  const { missing, different, elsewhere } = await compareAttachmentsWithHost(wanted, files.root);
  const formatPaths = (names: readonly string[]): string => names.map((name) => `/${name}`).join(', ');
  return {
    files: missing,
    lines: [
      ...(missing.length === 0
        ? []
        : [
            `This host gets the attached files that it lacks: ${formatPaths(missing.map(({ name }) => name))}`,
          ]),
      ...(different.length === 0
        ? []
        : [
            `${plural(different.length, 'file')} on this host differ from the attached ones and will not be changed: ${formatPaths(different)}`,
          ]),
      ...(elsewhere.length === 0
        ? []
        : [
            `Not restored, because they are outside the folders of every preset: ${formatPaths(elsewhere)}. \`restore ${snapshot.summary.id} --attachments DIR\` writes them into a folder.`,
          ]),
    ],
  };
}

/** Returns the attached files that a host should have. @param member as for {@link planAttachmentRestore} */
export function selectAttachments(
  attached: readonly AttachedFile[],
  member: string | undefined,
): AttachedFile[] {
  if (member === undefined) {
    return attached.map((file) => ({
      ...file,
      name: file.name.replace(MANIFESTS, `etc/kubernetes/${HELD_MANIFESTS_FOLDER}/`),
    }));
  }
  return (areFromMemberHost(attached, member) ? attached : selectSharedHostFiles(attached)).filter(
    ({ name }) => !MANIFESTS.test(name),
  );
}

/**
 * Writes the files and records them for `--undo`. @param recovery its id, or undefined if there is no journal
 */
export async function restoreAttachedFiles(
  context: Pick<RecoveryContext, 'files' | 'report'>,
  { files: missing }: AttachmentRestorePlan,
  recovery: string | undefined,
): Promise<void> {
  const { root } = context.files;
  const before = readRestoredFilesRecord(context.files);
  const isSame = before !== undefined && [undefined, recovery].includes(before.recovery);
  if (missing.length === 0 && !isSame) return;
  const folders = new Set(isSame ? before.folders : []);
  for (const { name } of missing) {
    for (let folder = path.dirname(name); folder !== '.'; folder = path.dirname(folder)) {
      if (!(await isFolder(path.join(root, folder)))) folders.add(folder);
    }
  }
  const put = missing.map(({ name, bytes, linkTo }) => ({
    name,
    linkTo,
    sha256: hash('sha256', bytes, 'hex'),
  }));
  // The list is written first, so that `--undo` finds the files even if this process is killed.
  const note: RestoredFilesRecord = {
    recovery,
    files: [...(isSame ? before.files : []), ...put],
    folders: [...folders],
  };
  await writeStateFile(context.files, RESTORED_FILES_RECORD, `${JSON.stringify(note, undefined, 2)}\n`);
  for (const file of await restoreHostFiles(missing, root)) context.report.note(`restored ${file}`);
}

/**
 * The record of restored files. It is separate from the journal, because a blank host gets its files before
 * it has one.
 */
interface RestoredFilesRecord {
  readonly recovery?: string | undefined;
  readonly files: readonly RestoredHostFile[];
  readonly folders: readonly string[];
}

const RESTORED_FILES_RECORD = 'put-back.json';

function readRestoredFilesRecord({ root }: HostFiles): RestoredFilesRecord | undefined {
  const file = path.join(root, STATE_FOLDER, RESTORED_FILES_RECORD);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as RestoredFilesRecord) : undefined;
}

/** An undo step that needs no journal. */
interface FilesStep {
  readonly name: string;
  readonly what: string;
  readonly act: () => Promise<Partial<Journal>>;
}

/**
 * Returns the undo step that removes the restored files, except those that have changed since. Returns no
 * step if none were restored.
 *
 * @param recovery the id of the recovery to undo, or undefined if only files were restored
 */
export function listFileRemovalSteps(
  { files, report }: Pick<RecoveryContext, 'files' | 'report'>,
  recovery: string | undefined,
): FilesStep[] {
  const put = readRestoredFilesRecord(files);
  if (put === undefined || ![undefined, recovery].includes(put.recovery)) return [];
  return [
    {
      name: 'files',
      what: `remove the restored attached files, unless they have changed: ${put.files.map(({ name }) => `/${name}`).join(', ')}`,
      act: async () => {
        const changed = await removeRestoredHostFiles(put.files, put.folders, files.root);
        if (changed.length > 0) report.note(`kept because they have changed: ${changed.join(', ')}`);
        await rm(path.join(files.root, STATE_FOLDER, RESTORED_FILES_RECORD), { force: true });
        return {};
      },
    },
  ];
}

/**
 * Whether the files come from the host of this member, according to etcd's manifest or configuration among
 * them.
 */
function areFromMemberHost(files: readonly AttachedFile[], member: string): boolean {
  return files.some(
    ({ name, bytes }) =>
      /etcd/.test(name) &&
      /\.(ya?ml|env|service)$|default\/etcd$/.test(name) &&
      new RegExp(`(--name[= ]|\\bname: *|ETCD_NAME=)["']?${escapeRegExp(member)}["']?\\s`).test(
        Buffer.from(bytes).toString('utf8'),
      ),
  );
}

export function escapeRegExp(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
}
