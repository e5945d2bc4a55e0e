/* Backups are stored under the name of their namespace, and such names are reused. This file decides whose backups they are. */
import { ApiProblem } from '@etcd-kloset/client';
import { type ControllerConfig } from '@etcd-kloset/platform';
import { type KlosetApi } from '../api/kloset-api.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { TargetProblem } from '../target-problem.ts';
import { NAMESPACE_UID } from './cluster-declaration.ts';

type Rule = Pick<ControllerConfig['rules'][number], 'labels' | 'inheritBackups'>;
type Labels = Readonly<Record<string, string>>;

/** Returns why a snapshot is not the namespace's own, as the end of a sentence about it. */
export function findForeignSnapshotReason(
  { labels, snapshotTime }: { readonly labels: Labels; readonly snapshotTime: string },
  rule: Rule,
  { metadata }: KubeObject,
): string | undefined {
  const snapshotNamespaceUid = labels[NAMESPACE_UID];
  // A snapshot from an earlier release has no namespace UID label, so its time is compared with the namespace's creation time.
  const isFromEarlierNamespace =
    snapshotNamespaceUid === undefined
      ? Date.parse(snapshotTime) < Date.parse(metadata.creationTimestamp!)
      : snapshotNamespaceUid !== metadata.uid;
  return (
    describeLabelMismatch(labels, rule) ??
    (isFromEarlierNamespace ? 'belongs to an earlier namespace of this name' : undefined)
  );
}

export function mayInheritBackups({ inheritBackups }: Rule, namespaceUid: string | undefined): boolean {
  return namespaceUid !== undefined && inheritBackups.includes(namespaceUid);
}

export function formatInheritAdvice(namespaceUid = 'the UID of this namespace'): string {
  return `An administrator can allow that by adding ${namespaceUid} to inheritBackups of the namespace's rule in controller.rules.`;
}

/**
 * A cluster's labels give API keys access to all backups under its name. So a new BackupTarget must not take a name whose backups
 * were made under a rule with other labels. A namespace that is recreated under the same labels is backed up at once.
 *
 * @throws TargetProblem `NameTaken`; ApiProblem
 */
export async function requireNameHasNoForeignBackups(
  api: Pick<KlosetApi, 'getSnapshotLabels'>,
  cluster: string,
  rule: Rule,
  namespaceUid: string | undefined,
): Promise<void> {
  if (Object.keys(rule.labels).length === 0 || mayInheritBackups(rule, namespaceUid)) return;
  const newestSnapshotLabels = await api.getSnapshotLabels(cluster, 'latest').catch((error: unknown) => {
    if (error instanceof ApiProblem && error.code === 'snapshot.not-found') return {};
    throw error;
  });
  const labelMismatchReason = describeLabelMismatch(newestSnapshotLabels, rule);
  if (labelMismatchReason === undefined) return;
  throw new TargetProblem(
    'NameTaken',
    `The newest backup of ${cluster} ${labelMismatchReason}. Give the BackupTarget another name, or take those backups over. ${formatInheritAdvice(namespaceUid)}`,
  );
}

/** A label that was added to the rule later does not count. The message does not reveal the other team's name. */
function describeLabelMismatch(labels: Labels, rule: Rule): string | undefined {
  const mismatchedLabelKey = Object.keys(rule.labels).find(
    (each) => Object.hasOwn(labels, each) && labels[each] !== rule.labels[each],
  );
  return (
    mismatchedLabelKey &&
    `has another value for the label ${mismatchedLabelKey} than the rule of this namespace`
  );
}
