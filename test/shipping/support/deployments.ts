import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type ServiceName } from '@etcd-kloset/platform';
import { helmTemplate, provideTool, run } from '@etcd-kloset/testing';
import { parse, parseAllDocuments } from 'yaml';
import { type KubeObject } from './kube-object.ts';
import { listPods } from './pods.ts';
import { inRepository, text } from './repository.ts';

/** What a shipped deployment gives one service. */
export interface ShippedContainer {
  readonly env: Readonly<Record<string, string>>;
  /** By mount path. `source` names a compose volume, a Secret or a claim; `files` limits a Secret to some of its keys. */
  readonly mounts: Readonly<Record<string, { readonly source?: string; readonly files?: string[] }>>;
}

export interface ShippedDeployment {
  /** The configuration that all services share, with the keys that the manual says to add. */
  readonly configuration: string;
  readonly containers: Readonly<Partial<Record<ServiceName, ShippedContainer>>>;
}

const OPTIONAL_KEYS = {
  maintenanceKeyFile: '/etc/etcd-kloset/keeper/keeper.key',
  identityFile: '/etc/etcd-kloset/owner/identity.txt',
};
const DEFINITIONS = {
  signingKeyFile: '/etc/etcd-kloset/definitions/signing.key',
  publicKeyFile: '/etc/etcd-kloset/definitions/signing.key.pub',
};

/** `docker compose --profile drill up` */
export async function composeDeployment(): Promise<ShippedDeployment> {
  const { programs } = await provideTool('docker-compose');
  const args = ['--profile', 'drill', 'config', '--format', 'json'];
  const { stdout } = await run(programs['docker-compose']!, args, { cwd: inRepository() });
  const { services } = JSON.parse(stdout) as {
    services: Record<
      string,
      { environment?: Record<string, string>; volumes?: { source?: string; target: string }[] }
    >;
  };
  const containers = Object.entries(services).map(([name, { environment = {}, volumes = [] }]) => [
    name,
    {
      env: environment,
      mounts: Object.fromEntries(volumes.map(({ source, target }) => [target, { source }])),
    },
  ]);
  return {
    configuration: text('docker/compose/etcd-kloset.yaml'),
    containers: Object.fromEntries(containers) as ShippedDeployment['containers'],
  };
}

export async function chartDeployment(): Promise<ShippedDeployment> {
  const on = { enabled: true };
  return kubernetesDeployment(await helmTemplate({ maintenance: on, drillWorker: on, follower: on }));
}

/** @param folder for the user's own kustomization */
export async function kustomizeDeployment(folder: string): Promise<ShippedDeployment> {
  const manifestPath = (name: string): string => path.relative(folder, inRepository('k8s', name));
  const components = ['store-keeper', 'drill-worker', 'follower'].map((name) =>
    manifestPath(`components/${name}`),
  );
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    path.join(folder, 'kustomization.yaml'),
    JSON.stringify({ resources: [manifestPath('overlays/small')], components }),
  );
  const { programs } = await provideTool('kubectl');
  return kubernetesDeployment((await run(programs['kubectl']!, ['kustomize', folder])).stdout);
}

function kubernetesDeployment(manifests: string): ShippedDeployment {
  const objects = parseAllDocuments(manifests).flatMap((each) => (each.toJS() as KubeObject | null) ?? []);
  const shared = objects.find(({ data }) => data?.['etcd-kloset.yaml'] !== undefined)!;
  const given = parse(shared.data!['etcd-kloset.yaml']!) as { stores: { main: object } };
  const stores = { main: { ...given.stores.main, ...OPTIONAL_KEYS } };
  const containers = listPods(objects).map(({ spec }) => {
    const { name, env = [], volumeMounts = [] } = spec.containers[0]!;
    const mounts = volumeMounts.flatMap(({ name: volume, mountPath, subPath }) => {
      const { secret, persistentVolumeClaim } = spec.volumes!.find((each) => each.name === volume)!;
      const source = persistentVolumeClaim === undefined ? secret?.secretName : 'store';
      return subPath === undefined
        ? [[mountPath, { source, files: secret?.items?.map(({ key }) => key) }]]
        : [];
    });
    const values = env.flatMap(({ name: key, value }) => (value === undefined ? [] : [[key, value]]));
    return [
      name,
      { env: Object.fromEntries(values) as object, mounts: Object.fromEntries(mounts) as object },
    ];
  });
  return {
    configuration: JSON.stringify({ ...given, stores, definitions: DEFINITIONS }),
    containers: Object.fromEntries(containers) as ShippedDeployment['containers'],
  };
}

/** Moves the container paths in a text below `root`. */
export function relocate(value: string, root: string): string {
  return value.replaceAll(/\/(etc|var\/\w+)\/etcd-kloset/g, `${root}$&`);
}

/**
 * Builds the file system of a container below `root`: it holds the container's mounts and nothing else.
 *
 * @param sources the folder with the contents of each volume or Secret; all others are empty
 */
export function mountVolumes(
  root: string,
  { mounts }: ShippedContainer,
  sources: Readonly<Record<string, string>>,
): void {
  for (const [target, { source = '', files }] of Object.entries(mounts)) {
    const [from, to] = [sources[source], path.join(root, target)];
    const isWhole = from !== undefined && files === undefined;
    mkdirSync(isWhole ? path.dirname(to) : to, { recursive: true });
    if (isWhole) symlinkSync(from, to);
    else if (from !== undefined)
      for (const file of files!) symlinkSync(path.join(from, file), path.join(to, file));
  }
}
