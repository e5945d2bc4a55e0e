import { mkdir, open, readdir } from 'node:fs/promises';
import path from 'node:path';
import {
  buildApplyCommands,
  findRevisionBeforeDeletion,
  type BeforeDeletion,
  listChunksForEntries,
  listEntriesWithPrefix,
  listEntriesForNameLookup,
  type ExportedFile,
  exportObjects,
  type ExportResult,
  isInKeyRange,
  type KeyView,
  resolveKeyRange,
  requireOneKubernetesCluster,
  readApiServicesAndCrds,
} from '@etcd-kloset/inspect';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode } from '../commands/command.ts';
import { type exportOptions } from '../commands/export.ts';
import { formatCount, formatCountWithNoun } from '../output/format.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { formatDecryptionAdvice, loadValueDecryptor } from '../store/decrypt-kubernetes-values.ts';
import { withSnapshotView } from '../store/with-snapshot-view.ts';

export const exportToFolder: Action<typeof exportOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const [reference, prefixArgument] = invocation.arguments as [string, string | undefined];
  const folder = path.resolve(options.output);
  await requireEmptyFolder(folder);
  return withSnapshotView(invocation, reference, async (view, readWithThaw, snapshot) => {
    const { namespace } = options;
    const [range, stateBeforeDeletion] = await readWithThaw(
      async () => listChunksForEntries(await listEntriesForNameLookup(view, namespace)),
      async () => {
        const resolvedRange = await resolveKeyRange([view], prefixArgument, namespace, options.prefix).catch(
          rethrowAsNothingToExport,
        );
        const isSelected = (key: string): boolean => isInKeyRange(resolvedRange, key);
        return [
          resolvedRange,
          namespace === undefined ? undefined : await findRevisionBeforeDeletion(view, isSelected, namespace),
        ];
      },
    );
    await requireOneKubernetesCluster(view, range);
    if (stateBeforeDeletion !== undefined)
      report.warn(formatDeletionWarning(namespace!, view, stateBeforeDeletion));
    const allEntries = await listEntriesWithPrefix(view, range.prefix, signal);
    const entries = allEntries.filter(({ latin1 }) => isInKeyRange(range, latin1));
    if (entries.length === 0) throw new CliError('export.nothing', `no key in ${view.title} matches`);
    const decryptor = await loadValueDecryptor(snapshot, options.encryptionConfig, signal);
    const filesByRemark = new Map<string, string[]>();
    const manifests: Pick<ExportedFile, 'path' | 'remarks'>[] = [];
    const result = await readWithThaw(
      () => listChunksForEntries(entries),
      async () => {
        const types = await readApiServicesAndCrds(view, entries);
        const { all: includesOwnedObjects, recreate } = options;
        return exportObjects(
          view,
          entries,
          { opener: decryptor, all: includesOwnedObjects, types, recreate, signal },
          async (file) => {
            await writeExportedFile(folder, file);
            if (file.path.endsWith('.yaml')) manifests.push({ path: file.path, remarks: file.remarks });
            for (const remark of file.remarks)
              filesByRemark.set(remark, [...(filesByRemark.get(remark) ?? []), file.path]);
          },
        );
      },
    );
    const nodeCommandsText = result.nodeCommands.map((command) => `${command}\n`).join('');
    if (nodeCommandsText !== '')
      await writeExportedFile(folder, { path: NODES_SCRIPT, bytes: Buffer.from(nodeCommandsText) });
    for (const warning of formatUndecodedWarnings(result.raw)) report.warn(warning);
    if (result.unknownFields.length > 0) {
      report.warn(`unknown fields were omitted from the files: ${result.unknownFields.join(', ')}`);
    }
    const omittedCountsByKind = [...result.madeAgain].sort(([a], [b]) => (a < b ? -1 : 1));
    report.answer(
      {
        snapshot: snapshot.summary.id,
        folder,
        files: result.files,
        madeAgain: Object.fromEntries(omittedCountsByKind),
        raw: result.raw.map(({ key, why }) => ({ key, why })),
        unknownFields: result.unknownFields,
        remarks: Object.fromEntries([...filesByRemark].map(([remark, files]) => [remark, files.length])),
        remarkedFiles: Object.fromEntries(filesByRemark),
      },
      () =>
        [
          `${formatCountWithNoun(result.files, 'file')} in ${folder}`,
          ...(omittedCountsByKind.length === 0
            ? []
            : [
                `omitted because controllers recreate them: ${omittedCountsByKind.map(([kind, count]) => `${count} ${kind}`).join(', ')}. --all includes them.`,
              ]),
          ...[...filesByRemark].map(([remark, files]) => `${formatFileList(files)}: ${remark}`),
          ...(manifests.length === 0
            ? []
            : [
                '\nReview the files, then run:',
                ...buildApplyCommands(manifests, {
                  all: ['-R', '-f', folder],
                  definitions: ['-R', '-f', path.join(folder, '1-cluster')],
                }).map((line) => `  ${line}`),
              ]),
          ...(nodeCommandsText === ''
            ? []
            : [
                '\nNodes register again without their custom labels and taints. To restore those, run:',
                `  ${formatShellCommand(['sh', path.join(folder, NODES_SCRIPT)])}`,
              ]),
        ].join('\n'),
    );
    return result.raw.some(({ error }) => error !== undefined) ? PARTIAL_SUCCESS : 0;
  });
};

/** kubectl ignores this extension, so it does not try to apply the script. */
const NODES_SCRIPT = 'nodes.sh';

/** Some values were written still encrypted, because their Kubernetes encryption key was not available. */
const PARTIAL_SUCCESS: ExitCode = 5;

function formatDeletionWarning(
  namespace: string,
  { revision: viewedRevision }: KeyView,
  { revision, objects, isOfNamespace }: BeforeDeletion,
): string {
  return isOfNamespace
    ? `namespace ${namespace} was being deleted at revision ${viewedRevision}, so some objects may be missing: --revision ${revision} has all of them`
    : `${formatCountWithNoun(objects, 'object')} of namespace ${namespace} ${objects === 1 ? 'was' : 'were'} deleted since revision ${revision}: --revision ${revision} has ${objects === 1 ? 'it' : 'them'}`;
}

/** How many file names a remark lists. `--json` has all of them. */
const MAX_FILES_LISTED = 3;

function formatFileList(files: readonly string[]): string {
  const omittedCount = files.length - MAX_FILES_LISTED;
  return `${files.slice(0, MAX_FILES_LISTED).join(', ')}${omittedCount > 0 ? ` and ${formatCount(omittedCount)} more` : ''}`;
}

function rethrowAsNothingToExport(error: unknown): never {
  if (!(error instanceof SnapshotOperationError) || error.code !== 'look.no-such-key') throw error;
  const { message, advice } = error;
  throw new CliError('export.nothing', message, { advice });
}

/** Formats one warning per reason, because one missing encryption key affects many values. */
function formatUndecodedWarnings(raw: ExportResult['raw']): string[] {
  return [...Map.groupBy(raw, ({ why }) => why)].map(([reason, undecodedKeys]) => {
    const [{ key, error }] = undecodedKeys as [(typeof undecodedKeys)[number]];
    const remainderText =
      undecodedKeys.length === 1 ? '' : ` and ${formatCount(undecodedKeys.length - 1)} more`;
    return `${key}${remainderText} ${undecodedKeys.length === 1 ? 'was' : 'were'} written undecoded: ${reason}${error === undefined ? '' : `\n${formatDecryptionAdvice(error)}`}`;
  });
}

/** The folder must be empty, because kubectl would apply old files together with the new ones. */
async function requireEmptyFolder(folder: string): Promise<void> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  if ((await readdir(folder)).length === 0) return;
  throw new CliError('export.folder-not-empty', `${folder} is not empty`, {
    advice: 'Give another folder with --output, or empty this one.',
  });
}

async function writeExportedFile(
  folder: string,
  { path: name, bytes }: Pick<ExportedFile, 'path' | 'bytes'>,
): Promise<void> {
  const file = path.join(folder, name);
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
  // The files may contain Secrets, so they are private. Existing files are never overwritten.
  const handle = await open(file, 'wx', 0o600);
  try {
    await handle.writeFile(bytes);
  } finally {
    await handle.close();
  }
}
