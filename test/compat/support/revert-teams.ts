/* The teams of revert-teams.compat-spec.ts. Two have a namespace each, and three deploy applications into a shared one. */
import { type ClusterState, type RevertBed } from './revert-bed.ts';
import { buildDeployment, buildObject } from './revert-objects.ts';

export const ACTIONS = ['deploy', 'scale', 'replace', 'delete'] as const;

type Step = () => Promise<unknown>;

export interface Team {
  readonly scope: string;
  /** @param name such as `deployments shop/web` */
  owns(name: string): boolean;
  /** Returns the requests or commands of an action. A team whose application is missing deploys it. */
  planAction(action: (typeof ACTIONS)[number], version: number, state: ClusterState): Step[];
}

interface Identity {
  readonly name: string;
  readonly namespace: string;
  readonly scope: string;
  readonly annotations?: object;
  readonly helm?: 3 | 4;
}

const IDENTITIES: readonly Identity[] = [
  { name: 'red', namespace: 'red', scope: 'namespace/red' },
  { name: 'green', namespace: 'green', scope: 'namespace/green' },
  { name: 'blue', namespace: 'shared', scope: 'helm/shared/blue', helm: 3 },
  { name: 'cyan', namespace: 'shared', scope: 'helm/shared/cyan', helm: 4 },
  {
    name: 'pink',
    namespace: 'shared',
    scope: 'argocd/pink',
    annotations: { 'argocd.argoproj.io/tracking-id': 'pink:apps/Deployment:shared/pink' },
  },
];

/** No pod ever becomes ready, so a rolling update would never finish. */
function buildApplication(name: string, version: number): object {
  const deployment = buildDeployment(name, version) as { spec: object };
  return { ...deployment, spec: { ...deployment.spec, strategy: { type: 'Recreate' } } };
}

function createTeam(bed: RevertBed, { name, namespace, scope, annotations, helm }: Identity): Team {
  const { client } = bed.kube;
  const deployments = `/apis/apps/v1/namespaces/${namespace}/deployments`;
  const configMaps = `/api/v1/namespaces/${namespace}/configmaps`;
  const owns = (object: string): boolean => new RegExp(` ${namespace}/(.*\\.)?${name}\\b`).test(object);
  return {
    scope,
    owns,
    planAction(action, version, state) {
      const exists = `deployments ${namespace}/${name}` in state;
      const settings = buildObject(
        'v1',
        'ConfigMap',
        `${name}-${version}`,
        { data: { name } },
        { annotations },
      );
      const deployment = { ...buildApplication(name, version), metadata: { name, annotations } };
      if (exists && action === 'scale')
        return [
          () =>
            client.mergePatch(`${deployments}/${name}`, {
              spec: { replicas: version % 2 === 0 ? 0 : 2 },
              metadata: { labels: { scaled: String(version) } },
            }),
        ];
      if (helm !== undefined)
        return exists && action === 'delete'
          ? [() => bed.helm(`uninstall ${name} -n ${namespace}`, helm)]
          : [() => bed.helmUpgrade(namespace, [deployment, settings], { release: name, version: helm })];
      const prune = Object.keys(state)
        .filter((object) => object.startsWith('configmaps ') && owns(object))
        .map((object) => () => client.delete(`${configMaps}/${object.split('/')[1]!}`));
      const remove: Step = () => client.delete(`${deployments}/${name}`);
      if (exists && action === 'delete') return [remove, ...prune];
      if (exists && action === 'replace')
        return [
          remove,
          () =>
            client.create(deployments, {
              ...buildApplication(`${name}-${version}`, version),
              metadata: { name, annotations },
            }),
        ];
      const containers = [{ name: 'main', image: `example.test/app:${version}` }];
      return [
        exists
          ? () =>
              client.mergePatch(`${deployments}/${name}`, { spec: { template: { spec: { containers } } } })
          : () => client.create(deployments, deployment),
        () => client.create(configMaps, settings),
        ...prune,
      ];
    },
  };
}

/** Deploys the first version of every application. */
export async function createTeams(bed: RevertBed): Promise<Team[]> {
  for (const namespace of new Set(IDENTITIES.map((each) => each.namespace)))
    await bed.createNamespace(namespace);
  const teams = IDENTITIES.map((identity) => createTeam(bed, identity));
  for (const step of teams.flatMap((team) => team.planAction('deploy', 0, {}))) await step();
  return teams;
}
