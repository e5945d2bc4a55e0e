import { formatShellCommand } from '@etcd-kloset/snapshot-io';
import { type ExportedFile } from './export-objects.ts';

/** Where kubectl finds exported manifests, as its arguments. */
interface ManifestLocation {
  readonly all: readonly string[];
  /** A part that includes the custom resource definitions, and a part that includes everything else. */
  readonly definitions: readonly string[];
  readonly rest: readonly string[];
}

/**
 * Returns the kubectl commands that create exported objects. Unlike `kubectl apply`, they leave existing objects alone.
 * kubectl resolves all kinds before it creates the first object, so custom resource definitions are created separately.
 */
export function buildApplyCommands(
  files: readonly Pick<ExportedFile, 'path'>[],
  { all, definitions, rest }: ManifestLocation,
): string[] {
  const formatCreateCommand = (source: readonly string[]): string =>
    formatShellCommand(['kubectl', 'create', ...source]);
  return rest.length > 0 && files.some(({ path }) => path.includes('-customresourcedefinitions.'))
    ? [
        formatCreateCommand(definitions),
        'kubectl wait --for condition=Established crd --all',
        formatCreateCommand(rest),
      ]
    : [formatCreateCommand(all)];
}
