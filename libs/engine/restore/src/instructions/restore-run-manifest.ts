import { randomBytes } from 'node:crypto';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type RestorePointChoice } from './command-arguments.ts';
import { type DeclaredStatefulSet, findDeclaredStatefulSet } from './declared-stateful-set.ts';

interface RestoreRunFields extends Pick<RestorePointChoice, 'revision' | 'time'> {
  readonly name: string;
  readonly namespace: string;
  readonly cluster: string;
  readonly store: string;
  /** A snapshot's id, or `latest`. */
  readonly snapshot: string;
  readonly statefulSet: string;
}

/** Builds the YAML manifest of a RestoreRun that restores the volumes of a StatefulSet. */
function buildRestoreRunManifest(fields: RestoreRunFields): string {
  const { name, namespace, cluster, store, snapshot, statefulSet, revision, time } = fields;
  const restorePointFields =
    time === undefined ? { revision } : { time: time === 'now' ? time : time.toISOString() };
  return [
    'apiVersion: etcd-kloset.io/v1alpha1',
    'kind: RestoreRun',
    'metadata:',
    ...formatYamlFields('  ', { name, namespace }),
    'spec:',
    '  from:',
    ...formatYamlFields('    ', { cluster, store, snapshot, ...restorePointFields }),
    '  into:',
    ...formatYamlFields('    ', { statefulSet }),
  ].join('\n');
}

/**
 * Writes each value as JSON. A string therefore stays on one line, where it cannot end a here-document, and
 * YAML cannot read a name such as `no` or `123` as another type.
 */
function formatYamlFields(indent: string, fields: Record<string, string | number | undefined>): string[] {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([field, value]) => `${indent}${field}: ${JSON.stringify(value)}`);
}

/** Returns the procedure that restores a snapshot with a RestoreRun, or none if the cluster is not a declared StatefulSet. */
export function listRestoreRunProcedures(
  summary: SnapshotSummary,
  store: string,
  { reference, revision, time }: RestorePointChoice,
) {
  const declaredStatefulSet = findDeclaredStatefulSet(summary);
  if (declaredStatefulSet === undefined) return [];
  const { namespace, statefulSet } = declaredStatefulSet;
  // The name is new each time, so that the commands never report the result of an earlier restore.
  const restoreRunName = `restore-${randomBytes(4).toString('hex')}`;
  const snapshotReference = reference === 'latest' ? reference : summary.id;
  const restoreSource = { cluster: summary.cluster, store, snapshot: snapshotReference, revision, time };
  const manifest = buildRestoreRunManifest({
    name: restoreRunName,
    namespace,
    statefulSet,
    ...restoreSource,
  });
  return [
    {
      name: 'restore-run' as const,
      title: 'With a RestoreRun',
      when:
        `The controller restores the volumes of the StatefulSet ${statefulSet} in the namespace ${namespace}. ` +
        'This needs the chart values `controller.restores.enabled` and `ownerKey.mountInApi`, and `allowRestores: true` in the rule of that namespace.',
      steps: listRestoreRunSteps(restoreRunName, manifest, declaredStatefulSet).map((step) => ({
        ...step,
        on: 'elsewhere' as const,
      })),
    },
  ];
}

function listRestoreRunSteps(name: string, manifest: string, { management, namespace }: DeclaredStatefulSet) {
  const kubectlCommandPrefix = `kubectl --namespace ${namespace}`;
  const restoreRunRef = `restorerun/${name}`;
  const usernameShellExpression = `"$(kubectl auth whoami --output 'jsonpath={.status.userInfo.username}')"`;
  const locationPhrase = management === undefined ? 'that runs this etcd' : management;
  return [
    {
      title: 'Create the RestoreRun',
      command: `kubectl create --filename - <<'END'\n${manifest}\nEND`,
      next: `Run kubectl against the management cluster ${locationPhrase}. The controller changes nothing until you approve its plan.`,
    },
    {
      title: 'Read the plan',
      command: [
        `${kubectlCommandPrefix} wait ${restoreRunRef} --for=condition=Planned --timeout=5m`,
        `${kubectlCommandPrefix} get ${restoreRunRef} --output 'jsonpath={.status.plan.summary}'`,
      ].join('\n'),
      next: `The controller finds the clients of etcd and lists them in the plan. Check them and the restore point. If no plan appears, \`${kubectlCommandPrefix} describe ${restoreRunRef}\` shows why.`,
    },
    {
      title: 'Approve the plan',
      command: `${kubectlCommandPrefix} annotate --overwrite ${restoreRunRef} etcd-kloset.io/approved-plan=PLAN_ID etcd-kloset.io/approved-by=${usernameShellExpression}`,
      next: 'Replace PLAN_ID with the id of the plan. The controller then restores the cluster, and stops etcd and its clients to switch the volumes.',
    },
    {
      title: 'Wait for the result',
      command: [
        `${kubectlCommandPrefix} wait ${restoreRunRef} --for=jsonpath='{.status.finishedAt}' --timeout=1h`,
        `${kubectlCommandPrefix} wait ${restoreRunRef} --for=condition=Complete --timeout=0`,
      ].join('\n'),
      next: 'The second command fails unless the restore succeeded.',
    },
  ];
}
