import { APPROVED_BY, APPROVED_PLAN, type Plan, type RestoreRun } from '../../resources/restore-run.ts';
import { nameSpareClaim } from '../steps/volume-steps.ts';

/** Formats a plan for the person who approves it. */
export function formatPlan({ metadata }: RestoreRun, plan: Omit<Plan, 'summary' | 'pod'>): string {
  const { id, point, destination, warnings } = plan;
  const { volumes, tenant, pauses, clients } = destination;
  const written = point.writtenAt === undefined ? '' : `, written at ${point.writtenAt}`;
  const rows = [
    ['Restore', `${point.cluster} at revision ${point.revision}${written} (${point.verification})`],
    [
      'From',
      `snapshot ${point.snapshot} in the store ${point.store}, ${Math.ceil(point.bytes / 2 ** 20)} MiB`,
    ],
    ...(tenant === undefined
      ? []
      : [['Into', `the keys below ${tenant.prefix} in ${tenant.cluster}; newer keys there are deleted`]]),
    ...(volumes === undefined
      ? []
      : [
          [
            'Into',
            `new volumes of the StatefulSet ${volumes.statefulSet.name}, from revision ${point.revision + point.bumpRevision} on`,
          ],
          ...volumes.members.map(({ name, peerUrls }) => ['Member', `${name} at ${peerUrls.join(',')}`]),
        ]),
    ...pauses.map(({ object }) => ['Pause', object]),
    ...clients.map(({ kind, namespace, name, replicas }) => [
      'Stop',
      `${kind} ${namespace}/${name} (replicas: ${replicas})`,
    ]),
    ...(volumes?.members ?? []).flatMap(({ claim, volume }) =>
      volume === undefined
        ? []
        : [['Keep', `the volume ${volume} as the claim ${nameSpareClaim(plan, claim, 'before')}`]],
    ),
    ...warnings.map((warning) => ['Warning', warning]),
  ];
  return [
    `Plan ${id}`,
    ...rows.map(([label, text]) => `  ${label!.padEnd(8)} ${text!}`),
    'To approve it:',
    `  kubectl --namespace ${metadata.namespace!} annotate --overwrite restorerun/${metadata.name} ${APPROVED_PLAN}=${id} \\`,
    `    ${APPROVED_BY}="$(kubectl auth whoami --output 'jsonpath={.status.userInfo.username}')"`,
    '',
  ].join('\n');
}
