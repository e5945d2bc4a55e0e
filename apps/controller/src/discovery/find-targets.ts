import { describeError } from '@etcd-kloset/errors';
import { type ControllerConfig } from '@etcd-kloset/platform';
import { hasKubeStatus } from '../errors.ts';
import { type KubeClient } from '../kube/kube-client.ts';
import { type SecretEntry, type TargetSpec } from '../resources/backup-target.ts';
import { GROUP, VERSION } from '../resources/api-group.ts';
import { type DiscoveredKind, type ControlPlaneObject, KINDS } from './control-plane-kinds.ts';

/**
 * The label that records which kind of control plane a BackupTarget was discovered from. If a user removes
 * it, discovery no longer updates that BackupTarget.
 */
export const FOUND_BY = `${GROUP}/found-by`;

/** A BackupTarget manifest that discovery creates or updates. */
export interface DiscoveredTarget {
  readonly apiVersion: string;
  readonly kind: 'BackupTarget';
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly ownerReferences: readonly object[];
  };
  readonly spec: TargetSpec;
}

/** A control plane that gets no BackupTarget, or a kind that could not be listed. */
export interface Skipped {
  readonly kind: DiscoveredKind;
  /** The kind and name of the skipped object, such as `DataStore shared`. */
  readonly object: string;
  readonly reason: string;
}

/**
 * Looks for control planes of the configured kinds. A kind that is not installed has none, and a kind that fails does not
 * stop the others. A control plane that several entries find, such as an `EtcdCluster` and its `StatefulSet`, belongs to the
 * first entry.
 */
export async function discoverTargets(
  kube: KubeClient,
  discoveryEntries: ControllerConfig['discover'],
): Promise<{ targets: readonly DiscoveredTarget[]; skipped: readonly Skipped[] }> {
  const targetsByQualifiedName = new Map<string, DiscoveredTarget>();
  const skippedObjects: Skipped[] = [];
  const failedKinds = new Set<DiscoveredKind>();
  for (const { kind, selector, spec } of discoveryEntries) {
    let controlPlanes: readonly ControlPlaneObject[];
    try {
      // Skip this entry after an earlier entry has failed, because it could match the failed entry's control planes and
      // register them with the wrong settings.
      if (failedKinds.has(kind) || (kind === 'statefulset' && failedKinds.size > 0))
        throw new Error('an earlier entry in controller.discover failed');
      controlPlanes = await listControlPlanesOfKind(kube, kind, selector);
    } catch (error) {
      failedKinds.add(kind);
      skippedObjects.push({ kind, object: `every ${KINDS[kind].kind}`, reason: describeError(error) });
      continue;
    }
    for (const controlPlane of controlPlanes) {
      const targetOrSkipReason = buildTarget(kind, controlPlane, spec);
      const { namespace, name } =
        typeof targetOrSkipReason === 'string' ? controlPlane.metadata : targetOrSkipReason.metadata;
      const qualifiedName = [namespace, name].filter(Boolean).join('/');
      if (targetsByQualifiedName.has(qualifiedName)) continue;
      if (typeof targetOrSkipReason === 'string')
        skippedObjects.push({
          kind,
          object: `${KINDS[kind].kind} ${qualifiedName}`,
          reason: targetOrSkipReason,
        });
      else targetsByQualifiedName.set(qualifiedName, targetOrSkipReason);
    }
  }
  return { targets: [...targetsByQualifiedName.values()], skipped: skippedObjects };
}

async function listControlPlanesOfKind(
  kube: KubeClient,
  kind: DiscoveredKind,
  selector: string | undefined,
): Promise<readonly ControlPlaneObject[]> {
  const { apiVersion, plural, selector: kindSelector, isControlPlaneOfKind = () => true } = KINDS[kind];
  const combinedLabelSelector = [kindSelector, selector].filter((each) => each !== undefined).join(',');
  try {
    return (
      await kube.list<ControlPlaneObject>(`/apis/${apiVersion}/${plural}`, combinedLabelSelector)
    ).items.filter(isControlPlaneOfKind);
  } catch (error) {
    if (hasKubeStatus(error, 404)) return [];
    throw error;
  }
}

/**
 * Builds the BackupTarget for a control plane. The control plane owns it, so Kubernetes deletes both
 * together.
 * @returns a string with the reason if the control plane cannot be backed up
 */
function buildTarget(
  foundBy: DiscoveredKind,
  object: ControlPlaneObject,
  spec: Readonly<Record<string, unknown>>,
): DiscoveredTarget | string {
  const { apiVersion, kind, findEtcdConnection } = KINDS[foundBy];
  const connectionOrSkipReason = findEtcdConnection(object);
  if (typeof connectionOrSkipReason === 'string') return connectionOrSkipReason;
  if (connectionOrSkipReason.endpoints.length === 0) return 'it has no etcd members';
  const { name, uid } = object.metadata;
  const {
    namespace,
    name: targetName = name,
    keys: keySecretNames = [],
    ...connectionFields
  } = connectionOrSkipReason;
  const targetSpec = { ...connectionFields, ...spec } as unknown as TargetSpec;
  return {
    apiVersion: `${GROUP}/${VERSION}`,
    kind: 'BackupTarget',
    metadata: {
      name: targetName,
      namespace,
      labels: { [FOUND_BY]: foundBy },
      ownerReferences: [{ apiVersion, kind, name, uid }],
    },
    spec: { ...targetSpec, ...mergeAttachments(targetSpec, keySecretNames) },
  };
}

/**
 * Merges the configured `attach` list with the discovered Secrets. TLS Secrets are included because they
 * often hold the CA's key too. An empty `attach` list disables attachments.
 */
function mergeAttachments(
  { tls, attach }: TargetSpec,
  keySecretNames: readonly string[],
): Pick<TargetSpec, 'attach'> {
  const tlsEntries = Object.values((tls ?? {}) as Record<string, Partial<SecretEntry>>);
  const secretNamesToAttach = new Set([
    ...tlsEntries.flatMap(({ secretName }) => secretName ?? []),
    ...keySecretNames,
  ]);
  for (const { secretName } of attach ?? []) secretNamesToAttach.delete(secretName);
  if (secretNamesToAttach.size === 0 || attach?.length === 0) return {};
  return {
    attach: [
      ...(attach ?? []),
      ...[...secretNamesToAttach].map((secretName) => ({ secretName, optional: true })),
    ],
  };
}
