/* Decides which fields of a definition come from the join job, which from the join key, and which stay the administrator's. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  backsItselfUp,
  type ClusterDefinition,
  type ClusterRequest,
  getInitialFieldsOfJoinKey,
  type JoinKeyConfig,
  toEditableDefinition,
} from '@etcd-kloset/platform';
import { type InputOf } from '../contract/route.ts';
import { type joinCluster, type JoinReport } from '../contract/routes/join.ts';

export type JoinUpdate = InputOf<typeof joinCluster>['body'];

/** The public id of the cluster that knows this secret. */
export function deriveJoinId({ secret }: Pick<JoinReport, 'secret'>): string {
  return hash('sha256', secret).slice(0, 32);
}

/** Whether the definition has the members that any host of the cluster reports, and the key's networks and route. */
export function hasReportedConnection(
  { endpoints, allowedEndpoints, portForward, join }: ClusterDefinition,
  joinKey: JoinKeyConfig,
  report: JoinReport,
): boolean {
  const pods = listPods(report);
  return isDeepStrictEqual(
    [endpoints, allowedEndpoints, portForward?.pods, join?.etcdClusterId],
    [
      pods.map(({ endpoint }) => endpoint),
      joinKey.allowedEndpoints,
      joinKey.portForward ? pods : undefined,
      report.etcdClusterId,
    ],
  );
}

/** The job replaces the whole connection. The key's other settings apply only to a cluster that the services did not back up yet. */
export function buildJoinedDefinition(
  name: string,
  existingCluster: ClusterDefinition | undefined,
  joinKey: JoinKeyConfig,
  update: JoinUpdate,
): ClusterRequest {
  const { member, etcdClusterId, digest, credentials } = update;
  const apiServer = joinKey.portForward ? update.apiServer : undefined;
  const pods = listPods(update);
  return {
    ...chooseSettings(existingCluster, joinKey),
    name,
    endpoints: pods.map(({ endpoint }) => endpoint),
    allowedEndpoints: [...joinKey.allowedEndpoints],
    portForward: apiServer && { server: apiServer.url, pods },
    tls: undefined,
    auth: undefined,
    credentials: { ...credentials, apiServerCa: apiServer?.ca, apiServerToken: apiServer?.token },
    credentialsTag: undefined,
    join: {
      id: deriveJoinId(update),
      member,
      etcdClusterId,
      digest,
      renewAt: apiServer && new Date(apiServer.renewAt).toISOString(),
    },
  };
}

function chooseSettings(
  existingCluster: ClusterDefinition | undefined,
  joinKey: JoinKeyConfig,
): Omit<ClusterRequest, 'name'> {
  const initialFields = getInitialFieldsOfJoinKey(joinKey);
  if (existingCluster === undefined) return initialFields;
  const definition = toEditableDefinition(existingCluster);
  if (!backsItselfUp(existingCluster)) return definition;
  return {
    ...initialFields,
    store: definition.store,
    objectiveSeconds: definition.objectiveSeconds ?? initialFields.objectiveSeconds,
    labels: { ...initialFields.labels, ...definition.labels },
  };
}

/** kubeadm names a member after its node, and the kubelet names a static pod after its manifest and its node. */
function listPods({ members }: JoinReport): NonNullable<ClusterRequest['portForward']>['pods'] {
  return members
    .map(({ name, endpoint }) => ({ endpoint, namespace: 'kube-system', name: `etcd-${name.toLowerCase()}` }))
    .sort((a, b) => (a.endpoint < b.endpoint ? -1 : 1));
}
