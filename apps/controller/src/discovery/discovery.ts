import { isDeepStrictEqual } from 'node:util';
import { describeError } from '@etcd-kloset/errors';
import { type ControllerConfig, type Logger } from '@etcd-kloset/platform';
import { hasKubeStatus } from '../errors.ts';
import { type ManagementCluster } from '../management-cluster.ts';
import { type BackupTarget, type TargetSpec } from '../resources/backup-target.ts';
import { buildResourcePath } from '../resources/api-group.ts';
import { toClusterDefinition } from '../resources/target-schema.ts';
import { discoverTargets, FOUND_BY, type DiscoveredTarget, type Skipped } from './find-targets.ts';

/**
 * Makes Kubernetes reject a misspelt field in the configured spec. By default it would drop the field
 * silently.
 */
const STRICT = '?fieldValidation=Strict';

/**
 * Creates and updates a BackupTarget for each control plane in one management cluster, and reports the
 * skipped ones.
 */
export class Discovery {
  readonly #managementCluster: ManagementCluster;
  readonly #discoveryEntries: ControllerConfig['discover'];
  readonly #log: Pick<Logger, 'warn'>;
  #skippedObjects: readonly Skipped[] = [];

  constructor(
    managementCluster: ManagementCluster,
    discoveryEntries: ControllerConfig['discover'],
    log: Pick<Logger, 'warn'>,
  ) {
    this.#managementCluster = managementCluster;
    this.#discoveryEntries = discoveryEntries;
    this.#log = log;
  }

  /** The control planes that the last round skipped. */
  get skipped(): readonly Skipped[] {
    return this.#skippedObjects;
  }

  async discoverAndApplyTargets(): Promise<void> {
    const managementCluster = this.#managementCluster;
    const existingTargets = managementCluster.targets.all();
    if (existingTargets === undefined) return;
    const discoveryResult = await discoverTargets(managementCluster.kube, this.#discoveryEntries);
    const skippedObjects = [...discoveryResult.skipped];
    for (const desiredTarget of discoveryResult.targets) {
      try {
        await createOrUpdateTarget(managementCluster, existingTargets, desiredTarget);
      } catch (error) {
        // A conflict means that another controller replica wrote the BackupTarget first.
        if (hasKubeStatus(error, 409)) continue;
        const { namespace, name, labels } = desiredTarget.metadata;
        const kind = labels[FOUND_BY] as Skipped['kind'];
        skippedObjects.push({
          kind,
          object: `BackupTarget ${namespace}/${name}`,
          reason: describeError(error),
        });
      }
    }
    const alreadyLoggedSkipKeys = new Set(this.#skippedObjects.map((each) => JSON.stringify(each)));
    for (const skippedObject of skippedObjects.filter(
      (entry) => !alreadyLoggedSkipKeys.has(JSON.stringify(entry)),
    ))
      this.#log.warn('Discovery skipped a control plane.', {
        kubernetes: managementCluster.name,
        ...skippedObject,
      });
    this.#skippedObjects = skippedObjects;
  }
}

async function createOrUpdateTarget(
  { kube }: ManagementCluster,
  existing: readonly BackupTarget[],
  desired: DiscoveredTarget,
): Promise<void> {
  const { namespace, name } = desired.metadata;
  const existingTarget = existing.find(
    ({ metadata }) => metadata.name === name && metadata.namespace === namespace,
  );
  if (existingTarget === undefined)
    await kube.create(buildResourcePath('backuptargets', { namespace }) + STRICT, desired);
  else if (needsUpdate(existingTarget, desired))
    await kube.replace(buildResourcePath('backuptargets', { namespace, name }) + STRICT, {
      ...existingTarget,
      spec: desired.spec,
    });
}

/**
 * Discovery never updates a BackupTarget without the `found-by` label: a user either created it, or removed the label
 * to manage it manually.
 */
function needsUpdate({ metadata, spec }: BackupTarget, desired: DiscoveredTarget): boolean {
  return (
    metadata.labels?.[FOUND_BY] !== undefined &&
    !isDeepStrictEqual(normalizeSpec(spec), normalizeSpec(desired.spec))
  );
}

/** Normalizes a spec for comparison, by filling in the default Secret keys as Kubernetes does. */
function normalizeSpec(spec: TargetSpec): object {
  const { attach, retention, suspend } = spec;
  return {
    ...toClusterDefinition(spec, ({ secretName, key }) => `${secretName}/${key}`),
    attach,
    retention,
    suspend,
  };
}
