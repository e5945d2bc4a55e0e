import { clusterDefinitionSchema, type ControllerConfig, TARGET_UID } from '@etcd-kloset/platform';
import { type KubeObject } from '../kube/kube-object.ts';
import { type BackupTarget } from '../resources/backup-target.ts';
import { GROUP } from '../resources/api-group.ts';
import { toClusterDefinition } from '../resources/target-schema.ts';
import { TargetProblem } from '../target-problem.ts';
import { listAllowedEndpointPatterns, requireAllowedEndpoints } from './allowed-endpoints.ts';
import { requireMatchingRule } from './namespace-rules.ts';

/**
 * The label that marks a cluster in the API as managed by the controller. An API key can be limited to this
 * label.
 */
export const DECLARED = { [`${GROUP}/declared-by`]: 'controller' } as const;
/**
 * The label that holds the ID of the BackupTarget's management cluster. The ID does not depend on the
 * cluster's address.
 */
export const DECLARED_IN = `${GROUP}/declared-in`;
/**
 * The label that holds the UID of the BackupTarget's namespace. A namespace that is recreated with the same name has a
 * different UID.
 */
export const NAMESPACE_UID = `${GROUP}/namespace-uid`;
/**
 * The label that holds the name of the retention policy. A store's `retentionFor` setting selects snapshots
 * by it.
 */
const RETENTION = `${GROUP}/retention`;

export type DeclareConfig = Pick<ControllerConfig, 'rules' | 'clusters' | 'clusterDomain'>;

/** A BackupTarget and the management cluster that it is in. */
export interface FoundTarget {
  readonly management: string | undefined;
  /** The unique ID of the management cluster. */
  readonly managementId: string;
  readonly target: BackupTarget;
  readonly namespaceUid?: string | undefined;
  /** Set while a RestoreRun replaces the etcd's data. */
  readonly isRestoring?: boolean;
}

/** The cluster that a BackupTarget declares, in the form that the API accepts. */
export interface Declaration {
  /** The name of the cluster in the API. */
  readonly cluster: string;
  /** The cluster definition, without the name, the credentials and the attachments. */
  readonly definition: Record<string, unknown>;
}

/**
 * Returns the API's name for a BackupTarget's cluster. The name is stable, and it is unique because
 * namespaces cannot contain dots.
 */
export function formatClusterName(
  managementClusterName: string | undefined,
  { namespace, name }: Pick<KubeObject['metadata'], 'namespace' | 'name'>,
): string {
  return [managementClusterName, namespace, name].filter((part) => part !== undefined).join('.');
}

/** The inverse of `formatClusterName`. Returns undefined if the name cannot belong to this management cluster. */
export function parseClusterName(
  cluster: string,
  managementClusterName: string | undefined,
): { readonly namespace: string; readonly name: string } | undefined {
  const prefix = managementClusterName === undefined ? '' : `${managementClusterName}.`;
  const [, namespace, name] = /^([^.]+)\.(.+)$/.exec(cluster.slice(prefix.length)) ?? [];
  if (!cluster.startsWith(prefix) || namespace === undefined || name === undefined) return undefined;
  return { namespace, name };
}

/**
 * Checks a BackupTarget against the rule of its namespace, and converts it to a cluster definition.
 * @throws TargetProblem if the rule does not allow the spec, or the spec is invalid
 */
export function buildCheckedClusterDeclaration(config: DeclareConfig, foundTarget: FoundTarget): Declaration {
  const { rules } = config;
  const { management, managementId, target, namespaceUid, isRestoring = false } = foundTarget;
  const { spec, metadata } = target;
  const targetLocation = { management, namespace: metadata.namespace! };
  const namespaceRule = requireMatchingRule(rules, targetLocation);
  if (!namespaceRule.stores.includes(spec.store))
    throw new TargetProblem(
      'NotAllowed',
      `The store ${spec.store} is not allowed in the namespace ${metadata.namespace!}. Allowed stores: ${namespaceRule.stores.join(', ')}.`,
    );
  const allowedEndpoints = listAllowedEndpointPatterns(config, namespaceRule, targetLocation);
  requireAllowedEndpoints(spec.endpoints, allowedEndpoints);
  const cluster = formatClusterName(management, metadata);
  if (!clusterDefinitionSchema.shape.name.safeParse(cluster).success)
    throw new TargetProblem(
      'Invalid',
      `The cluster name ${cluster} is too long for the API. Give the BackupTarget a shorter name.`,
    );
  return {
    cluster,
    definition: {
      ...toClusterDefinition(spec, () => undefined),
      ...((spec.suspend === true || isRestoring) && { suspended: true }),
      allowedEndpoints,
      labels: {
        ...validateAndMergeLabels(spec.labels, namespaceRule.labels),
        ...buildRetentionLabel(spec.retention, namespaceRule.retentions),
        ...DECLARED,
        [DECLARED_IN]: managementId,
        [TARGET_UID]: metadata.uid,
        ...(namespaceUid !== undefined && { [NAMESPACE_UID]: namespaceUid }),
      },
    },
  };
}

/**
 * A BackupTarget may only choose a retention policy that its rule lists, or the store's default. A tenant
 * therefore cannot cause the deletion of snapshots that all of those policies keep.
 */
function buildRetentionLabel(
  policyName: string | undefined,
  allowed: readonly string[],
): Record<string, string> {
  if (policyName === undefined) return {};
  if (allowed.includes(policyName)) return { [RETENTION]: policyName };
  const allowedPoliciesText = allowed.length === 0 ? 'none' : allowed.join(', ');
  throw new TargetProblem(
    'NotAllowed',
    `The retention policy ${policyName} is not allowed in this namespace. Allowed policies: ${allowedPoliciesText}.`,
  );
}

/**
 * Labels control who can see a cluster. A BackupTarget therefore must not override its rule's labels or set
 * reserved ones.
 */
function validateAndMergeLabels(
  ownLabels: Readonly<Record<string, string>> = {},
  ruleLabels: Readonly<Record<string, string>>,
): Record<string, string> {
  for (const [key, value] of Object.entries(ownLabels)) {
    if (key.startsWith(`${GROUP}/`))
      throw new TargetProblem(
        'NotAllowed',
        `Labels that begin with ${GROUP}/ are reserved for the controller.`,
      );
    if (Object.hasOwn(ruleLabels, key) && ruleLabels[key] !== value)
      throw new TargetProblem(
        'NotAllowed',
        `The label ${key} cannot be ${value}: controller.rules sets it to ${ruleLabels[key]!} for this namespace.`,
      );
  }
  return { ...ownLabels, ...ruleLabels };
}
