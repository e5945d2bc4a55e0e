import path from 'node:path';
import { findEtcdContainer, isUnresolved } from '@etcd-kloset/hosts';
import { type Claim, type Container, listPodNames, type StatefulSet } from '../../kube/workloads.ts';
import { type RestoreSpec } from '../../resources/restore-run.ts';
import { unsupportedFailure } from '../../restore-failure.ts';

/** One pod of an etcd StatefulSet, as its template describes it. */
export interface EtcdMember {
  readonly pod: string;
  readonly container: Container;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrl: string;
  readonly claimTemplate: Claim;
  /** The data directory, relative to the root of the volume. */
  readonly dataDir: string;
}

type Overrides = Pick<RestoreSpec['into'], 'dataDir' | 'peerUrl'>;

/**
 * Reads the members from the pod template, and not from the backup or the running cluster, which may both be different.
 *
 * @throws RestoreFailure
 */
export function listEtcdMembers(set: StatefulSet, overrides: Overrides): EtcdMember[] {
  if (set.spec.replicas === 0) {
    throw unsupportedFailure(
      `The StatefulSet ${set.metadata.name} has no replicas. Scale it to the number of members; its pods need not be healthy.`,
    );
  }
  const members = listPodNames(set).map((pod) => describeMember(set, pod, overrides));
  const isUnique = (values: readonly string[]): boolean => new Set(values).size === values.length;
  if (!isUnique(members.map(({ name }) => name)) || !isUnique(members.flatMap(({ peerUrls }) => peerUrls)))
    throw unsupportedFailure(
      'The members would have the same name or peer URL. Both must contain the name of the pod.',
    );
  return members;
}

function describeMember(set: StatefulSet, pod: string, overrides: Overrides): EtcdMember {
  const containers = set.spec.template.spec.containers.map((each) => withPodFields(each, set, pod));
  const etcdContainer = findEtcdContainer({ spec: { containers } });
  if (etcdContainer === undefined)
    throw unsupportedFailure(`No container of the StatefulSet ${set.metadata.name} runs etcd.`);
  const container = containers.find(({ name }) => name === etcdContainer.name)!;
  const { settings } = etcdContainer;
  if (settings.has('wal-dir'))
    throw unsupportedFailure('etcd has a separate --wal-dir, which a RestoreRun does not support.');
  // A configuration file overrides all flags, and its content is unknown.
  const readFlag = (flag: string): string | undefined => {
    const value = settings.has('config-file') ? undefined : settings.get(flag);
    return value === undefined || isUnresolved(value) ? undefined : value;
  };
  const requireSetting = (flag: string, field: keyof Overrides): string => {
    const value = overrides[field]?.replaceAll('$(POD_NAME)', pod) ?? readFlag(flag);
    if (value !== undefined) return value;
    throw unsupportedFailure(
      `The pod template does not show etcd's --${flag}. Give its value in into.${field}.`,
    );
  };
  const peerUrls = requireSetting('initial-advertise-peer-urls', 'peerUrl').split(',');
  return {
    pod,
    container,
    peerUrls,
    name: readFlag('name') ?? pod,
    clientUrl: chooseClientUrl(
      set,
      pod,
      readFlag('advertise-client-urls'),
      settings.get('listen-client-urls') ?? peerUrls[0]!.replace(/:\d+$/, ''),
    ),
    ...locateDataDir(set, container, requireSetting('data-dir', 'dataDir'), pod),
  };
}

/** Fills in the variables whose values follow from the pod's name. */
function withPodFields(container: Container, { metadata }: StatefulSet, pod: string): Container {
  const fields: Readonly<Record<string, string | undefined>> = {
    'metadata.name': pod,
    'metadata.namespace': metadata.namespace,
    "metadata.labels['statefulset.kubernetes.io/pod-name']": pod,
    "metadata.labels['apps.kubernetes.io/pod-index']": pod.slice(metadata.name.length + 1),
  };
  const env = (container.env ?? []).map((entry) => {
    const value = fields[entry.valueFrom?.fieldRef?.fieldPath ?? ''];
    return value === undefined ? entry : { ...entry, value };
  });
  return { ...container, env: [{ name: 'HOSTNAME', value: pod }, ...env] };
}

/** Prefers the advertised URL, which the member's certificate names, if it addresses this very pod. */
function chooseClientUrl(set: StatefulSet, pod: string, advertised = '', listening: string): string {
  const ownUrl = advertised.split(',').find((url) => URL.parse(url)?.hostname.startsWith(`${pod}.`));
  if (ownUrl !== undefined) return ownUrl;
  const [, scheme = 'http', port = '2379'] = /^(https?):\/\/[^,]*?(?::(\d+))?(?:,|$)/.exec(listening) ?? [];
  return `${scheme}://${pod}.${set.spec.serviceName ?? ''}.${set.metadata.namespace!}.svc:${port}`;
}

function locateDataDir(
  set: StatefulSet,
  { volumeMounts = [], env = [] }: Container,
  dataDir: string,
  pod: string,
): Pick<EtcdMember, 'claimTemplate' | 'dataDir'> {
  const getRelativeDataDir = (folder: string): string => path.posix.relative(folder, dataDir);
  const [mount] = volumeMounts
    .filter(({ mountPath }) => dataDir.startsWith('/') && !getRelativeDataDir(mountPath).startsWith('..'))
    .sort((a, b) => b.mountPath.length - a.mountPath.length);
  const claimTemplate = set.spec.volumeClaimTemplates?.find(({ metadata }) => metadata.name === mount?.name);
  if (mount === undefined || claimTemplate === undefined) {
    throw unsupportedFailure(
      `The data directory ${dataDir} of ${pod} is not on a volume from volumeClaimTemplates, so there is no volume to replace.`,
    );
  }
  const expandVariable = (matchedText: string, name: string): string =>
    env.findLast((each) => each.name === name)?.value ?? matchedText;
  const subPath = mount.subPath ?? mount.subPathExpr?.replaceAll(/\$\(([\w.-]+)\)/g, expandVariable) ?? '';
  if (isUnresolved(subPath))
    throw unsupportedFailure(`The subPathExpr ${subPath} of ${pod} is only known at run time.`);
  return { claimTemplate, dataDir: path.posix.join(subPath, getRelativeDataDir(mount.mountPath)) };
}
