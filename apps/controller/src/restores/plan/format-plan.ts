import { APPROVED_BY, APPROVED_PLAN, type Plan, type RestoreRun } from '../../resources/restore-run.ts';
import { buildSpareClaimName } from '../steps/volume-steps.ts';
import { formatLocation } from '../placement.ts';

/** Formats a plan for the person who approves it. */
export function formatPlan(
  { metadata }: RestoreRun,
  plan: Omit<Plan, 'summary'>,
  notes: readonly string[],
): string {
  const {
    id,
    point,
    destination,
    warnings,
    users: etcdUsersPlan,
    changes: keyChangeCounts,
    pod: jobPodSettings,
  } = plan;
  const { volumes: volumesPlan, tenant, pauses, clients } = destination;
  const writtenAtSuffix = point.writtenAt === undefined ? '' : `, written at ${point.writtenAt}`;
  const labeledSummaryLines = [
    ['Restore', `${point.cluster} at revision ${point.revision}${writtenAtSuffix} (${point.verification})`],
    [
      'From',
      `snapshot ${point.snapshot} in the store ${point.store}, ${Math.ceil(point.bytes / 2 ** 20)} MiB`,
    ],
    ...(tenant === undefined
      ? []
      : [['Into', `the keys below ${tenant.prefix} in ${tenant.cluster}; newer keys there are deleted`]]),
    ...(volumesPlan === undefined
      ? []
      : [
          [
            'Into',
            `new volumes of the StatefulSet ${volumesPlan.statefulSet.name}, from revision ${point.revision + point.bumpRevision} on`,
          ],
          ...volumesPlan.members.map(({ name, peerUrls, nodes, claim, volume }) => [
            'Member',
            `${name} at ${peerUrls.join(',')}` +
              (nodes === undefined ? '' : ` on ${formatLocation(nodes)}`) +
              (volume === undefined
                ? ''
                : `; ${volume} is kept as ${buildSpareClaimName(plan, claim, 'before')}`),
          ]),
          ['Files', describeFileOwnership(jobPodSettings)],
        ]),
    ...(etcdUsersPlan === undefined ? [] : [['Users', etcdUsersPlan.summary]]),
    ...(keyChangeCounts === undefined
      ? []
      : [
          [
            'Keys',
            `${keyChangeCounts.created} to create, ${keyChangeCounts.overwritten} to overwrite, ${keyChangeCounts.deleted} to delete`,
          ],
        ]),
    // Each list is one line, because a shared etcd can have hundreds of tenants.
    ...(pauses.length === 0
      ? []
      : [['Pause', pauses.map(({ object: pausedObjectName }) => pausedObjectName).join(', ')]]),
    ...(clients.length === 0
      ? []
      : [
          [
            'Stop',
            clients
              .map(
                ({ kind, namespace, name, replicas }) =>
                  `${kind} ${namespace}/${name} (replicas: ${replicas})`,
              )
              .join(', '),
          ],
        ]),
    ...notes.map((note) => ['Note', note]),
  ];
  return [
    `Plan ${id}`,
    ...labeledSummaryLines.map(([label, text]) => formatLine(label!, text!)),
    formatWarningsAndApprovalHeading(warnings),
    `  kubectl --namespace ${metadata.namespace!} annotate --overwrite restorerun/${metadata.name} ${APPROVED_PLAN}=${id} \\`,
    `    ${APPROVED_BY}="$(kubectl auth whoami --output 'jsonpath={.status.userInfo.username}')"`,
    '',
  ].join('\n');
}

/** Removes the approval command, and the warnings, which `kubectl describe` also prints from `plan.warnings`. */
export function shortenApprovedSummary({ summary, warnings }: Plan): string {
  return summary.slice(0, summary.lastIndexOf(formatWarningsAndApprovalHeading(warnings)));
}

function formatWarningsAndApprovalHeading(warnings: readonly string[]): string {
  return [...warnings.map((warning) => formatLine('Warning', warning)), 'To approve it:'].join('\n');
}

function formatLine(label: string, text: string): string {
  return `  ${label.padEnd(8)} ${text}`;
}

function describeFileOwnership({ securityContext: { runAsUser } = {} }: Plan['pod']): string {
  if (runAsUser === undefined) return "private to the pod's fsGroup";
  return runAsUser === 0
    ? 'private to root; if etcd runs as another user, set runAsUser in the StatefulSet'
    : `private to the user ${runAsUser}`;
}
