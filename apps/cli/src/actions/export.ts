import path from 'node:path';
import {
  buildApplyCommands,
  createKindKeyFilter,
  findRevisionBeforeDeletion,
  type KeyEntry,
  readCustomResourceTypes,
  type BeforeDeletion,
  listChunksForEntries,
  listEntriesWithPrefix,
  listEntriesToThawForNameLookup,
  type ExportedFile,
  exportObjects,
  type ExportResult,
  isInKeyRange,
  type KeyView,
  resolveKeyRange,
  requireOneKubernetesCluster,
  readApiServicesAndCrds,
} from '@etcd-kloset/inspect';
import { toJson } from '@etcd-kloset/kubernetes';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { CliError } from '../cli-error.ts';
import { type Action, type Invocation } from '../commands/command.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { type exportOptions } from '../commands/export.ts';
import { ExportFolder } from '../output/export-folder.ts';
import { formatCount, formatCountWithNoun } from '../output/format.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { formatDecryptionAdvice, loadValueDecryptor } from '../store/decrypt-kubernetes-values.ts';
import { type ReadWithThaw, withSnapshotView } from '../store/with-snapshot-view.ts';

export const exportToFolder: Action<typeof exportOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const [reference] = invocation.arguments as [string];
  const folder = path.resolve(options.output);
  const exportFolder = new ExportFolder(folder);
  return withSnapshotView(invocation, reference, async (view, readWithThaw, snapshot) => {
    const { entries, isNamespaceHalfDeleted } = await selectEntries(view, readWithThaw, invocation);
    if (entries.length === 0) throw new CliError('export.nothing', `no key in ${view.title} matches`);
    const decryptor = await loadValueDecryptor(snapshot, options.encryptionConfig, signal);
    const filesByRemark = new Map<string, string[]>();
    const writtenManifestFiles: Pick<ExportedFile, 'path'>[] = [];
    let fieldManagerPatchCount = 0;
    const result = await readWithThaw(
      () => listChunksForEntries(entries),
      async () => {
        const apiServicesAndCrds = await readApiServicesAndCrds(view, entries);
        const { all: includesOwnedObjects, recreate: resourcesToReallocate } = options;
        return exportObjects(
          view,
          entries,
          {
            opener: decryptor,
            all: includesOwnedObjects,
            types: apiServicesAndCrds,
            recreate: resourcesToReallocate,
            labels: options.label,
            signal,
          },
          (file) => {
            exportFolder.writeFile(file.path, file.bytes);
            if (file.path.endsWith('.yaml')) writtenManifestFiles.push({ path: file.path });
            if (file.fieldManagerPatch !== undefined) {
              const head = fieldManagerPatchCount++ === 0 ? FIELD_MANAGERS_SCRIPT_HEAD : '';
              const call = `restore ${formatShellCommand([file.path])} <<'END'\n${toJson(file.fieldManagerPatch)}\nEND\n`;
              exportFolder.appendToFile(FIELD_MANAGERS_SCRIPT, head + call);
            }
            for (const remark of file.remarks) {
              if (!filesByRemark.has(remark)) filesByRemark.set(remark, []);
              filesByRemark.get(remark)!.push(file.path);
            }
          },
        ).finally(() => exportFolder.close());
      },
    );
    if (result.files === 0 && result.madeAgain.size === 0)
      throw new CliError('export.nothing', `no object in ${view.title} has these labels`);
    const laterFolders = [...new Set(writtenManifestFiles.map((file) => file.path.split('/', 1)[0]!))]
      .filter((name) => name !== '1-cluster')
      .sort();
    const nodeRestoreScript = result.nodeCommands.map((command) => `${command}\n`).join('');
    if (nodeRestoreScript !== '') exportFolder.writeFile(NODES_SCRIPT, nodeRestoreScript);
    for (const warning of formatUndecodedWarnings(result.raw)) report.warn(warning);
    if (result.unknownFields.length > 0) {
      report.warn(`unknown fields were omitted from the files: ${result.unknownFields.join(', ')}`);
    }
    const omittedKindCountPairs = [...result.madeAgain].sort(([a], [b]) => (a < b ? -1 : 1));
    report.answer(
      {
        snapshot: snapshot.summary.id,
        revision: view.revision,
        folder,
        files: result.files,
        madeAgain: Object.fromEntries(omittedKindCountPairs),
        raw: result.raw.map(({ key, why: undecodedReason }) => ({ key, why: undecodedReason })),
        unknownFields: result.unknownFields,
        remarks: Object.fromEntries([...filesByRemark].map(([remark, files]) => [remark, files.length])),
        remarkedFiles: Object.fromEntries(filesByRemark),
      },
      () =>
        [
          `${formatCountWithNoun(result.files, 'file')} in ${folder}`,
          ...(omittedKindCountPairs.length === 0
            ? []
            : [
                `omitted because controllers recreate them: ${omittedKindCountPairs.map(([kind, count]) => `${count} ${kind}`).join(', ')}. --all includes them.`,
              ]),
          ...[...filesByRemark].map(([remark, files]) => `${formatFileList(files)}: ${remark}`),
          ...(writtenManifestFiles.length === 0
            ? []
            : [
                '\nReview the files, then run:',
                ...buildApplyCommands(writtenManifestFiles, {
                  all: ['-R', '-f', folder],
                  definitions: ['-R', '-f', path.join(folder, '1-cluster')],
                  rest:
                    laterFolders.length === 0
                      ? []
                      : ['-R', ...laterFolders.flatMap((name) => ['-f', path.join(folder, name)])],
                }).map((line) => `  ${line}`),
                ...(fieldManagerPatchCount === 0
                  ? []
                  : [`  ${formatShellCommand(['sh', path.join(folder, FIELD_MANAGERS_SCRIPT)])}`]),
              ]),
          ...(nodeRestoreScript === ''
            ? []
            : [
                '\nNodes register again without their custom labels and taints. To restore those, run:',
                `  ${formatShellCommand(['sh', path.join(folder, NODES_SCRIPT)])}`,
              ]),
        ].join('\n'),
    );
    const isIncomplete =
      isNamespaceHalfDeleted ||
      result.unknownFields.length > 0 ||
      result.raw.some(({ isObject }) => isObject);
    return isIncomplete ? PARTIAL_SUCCESS : 0;
  });
};

/** Returns the keys that the arguments select, and warns about each namespace that has lost objects. */
async function selectEntries(
  view: KeyView,
  readWithThaw: ReadWithThaw,
  { arguments: [, prefixArgument], options, report, signal }: Invocation<typeof exportOptions>,
): Promise<{ readonly entries: KeyEntry[]; readonly isNamespaceHalfDeleted: boolean }> {
  const entriesPerNamespace: KeyEntry[][] = [];
  let isNamespaceHalfDeleted = false;
  for (const namespace of options.namespace.length === 0 ? [undefined] : new Set(options.namespace)) {
    const entries = await readWithThaw(
      async () => listChunksForEntries(await listEntriesToThawForNameLookup(view, namespace)),
      async () => {
        const range = await resolveKeyRange([view], prefixArgument, namespace, options.prefix).catch(
          rethrowAsNothingToExport,
        );
        await requireOneKubernetesCluster(view, range);
        const hasSelectedKind = await createKindKeyFilter(options.kind, {
          prefixes: view.kubernetesPrefixes,
          loadCustomResources: () => readCustomResourceTypes(view),
        });
        const isSelected = (key: string): boolean => isInKeyRange(range, key) && hasSelectedKind(key);
        const stateBeforeDeletion =
          namespace === undefined ? undefined : await findRevisionBeforeDeletion(view, isSelected, namespace);
        if (stateBeforeDeletion !== undefined)
          report.warn(formatDeletionWarning(namespace!, view, stateBeforeDeletion));
        isNamespaceHalfDeleted ||=
          stateBeforeDeletion?.isOfNamespace === true && stateBeforeDeletion.objects > 0;
        return (await listEntriesWithPrefix(view, range.prefix, signal)).filter(({ latin1Key }) =>
          isSelected(latin1Key),
        );
      },
    );
    entriesPerNamespace.push(entries);
  }
  // A cluster-wide object that is given by its name matches for each namespace.
  const entries = [...new Map(entriesPerNamespace.flat().map((entry) => [entry.latin1Key, entry])).values()];
  return { entries, isNamespaceHalfDeleted };
}

const FIELD_MANAGERS_SCRIPT = 'field-managers.sh';
const FIELD_MANAGERS_SCRIPT_HEAD = `# Gives the fields of the objects that \`kubectl create\` has created back to Helm, kubectl apply and their other managers.
set -eu
cd "$(dirname "$0")"
restore() {
  managers=$(kubectl get -f "$1" --show-managed-fields -o 'jsonpath={.metadata.managedFields[*].manager}' </dev/null)
  case "$managers" in *kubectl-create*) kubectl patch -f "$1" --type merge --patch-file /dev/stdin ;; esac
}
`;

/** kubectl ignores this extension, so it does not try to apply the script. */
const NODES_SCRIPT = 'nodes.sh';

function formatDeletionWarning(
  namespace: string,
  { revision: viewedRevision }: KeyView,
  { revision, objects: deletedObjectCount, isOfNamespace: wasNamespaceBeingDeleted }: BeforeDeletion,
): string {
  return wasNamespaceBeingDeleted
    ? `namespace ${namespace} was being deleted at revision ${viewedRevision}, so some objects may be missing: --revision ${revision} has all of them`
    : `${formatCountWithNoun(deletedObjectCount, 'object')} of namespace ${namespace} ${deletedObjectCount === 1 ? 'was' : 'were'} deleted since revision ${revision}: --revision ${revision} has ${deletedObjectCount === 1 ? 'it' : 'them'}`;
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
  return [...Map.groupBy(raw, ({ why: undecodedReason }) => undecodedReason)].map(
    ([reason, undecodedKeys]) => {
      const [{ key, error }] = undecodedKeys as [(typeof undecodedKeys)[number]];
      const moreKeysSuffix =
        undecodedKeys.length === 1 ? '' : ` and ${formatCount(undecodedKeys.length - 1)} more`;
      return `${key}${moreKeysSuffix} ${undecodedKeys.length === 1 ? 'was' : 'were'} written undecoded: ${reason}${error === undefined ? '' : `\n${formatDecryptionAdvice(error)}`}`;
    },
  );
}
