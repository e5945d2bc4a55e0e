import { TOO_LARGE_REMARK } from '@etcd-kloset/kubernetes';
import { formatShellCommand } from '@etcd-kloset/snapshot-io';
import { type ExportedFile } from './export-objects.ts';

/** Where kubectl finds exported manifests, as its arguments. */
interface ManifestLocation {
  readonly all: readonly string[];
  /** A part that includes the custom resource definitions. */
  readonly definitions: readonly string[];
}

/**
 * Returns the kubectl commands that apply exported manifests. kubectl resolves all kinds before it applies the first
 * object, so custom resource definitions are applied separately first.
 */
export function buildApplyCommands(
  files: readonly Pick<ExportedFile, 'path' | 'remarks'>[],
  location: ManifestLocation,
): string[] {
  const hasOversizedManifest = files.some(({ remarks }) => remarks.includes(TOO_LARGE_REMARK));
  const hasCrds = files.some(({ path }) => path.includes('-customresourcedefinitions.'));
  const formatApplyCommand = (source: readonly string[]): string =>
    formatShellCommand([
      'kubectl',
      'apply',
      ...(hasOversizedManifest ? ['--server-side', '--force-conflicts'] : []),
      ...source,
    ]);
  return [
    ...(hasCrds
      ? [formatApplyCommand(location.definitions), 'kubectl wait --for condition=Established crd --all']
      : []),
    formatApplyCommand(location.all),
  ];
}
