import path from 'node:path';
import { findEtcdContainer, hasUnresolvedExpansion } from '@etcd-kloset/hosts';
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
export function listEtcdMembers(statefulSet: StatefulSet, overrides: Overrides): EtcdMember[] {
  if (statefulSet.spec.replicas === 0) {
    throw unsupportedFailure(
      `The StatefulSet ${statefulSet.metadata.name} has no replicas. Scale it to the number of members; its pods need not be healthy.`,
    );
  }
  const members = listPodNames(statefulSet).map((podName) =>
    readMemberFromTemplate(statefulSet, podName, overrides),
  );
  const isUnique = (values: readonly string[]): boolean => new Set(values).size === values.length;
  if (!isUnique(members.map(({ name }) => name)) || !isUnique(members.flatMap(({ peerUrls }) => peerUrls)))
    throw unsupportedFailure(
      'The members would have the same name or peer URL. Both must contain the name of the pod.',
    );
  return members;
}

function readMemberFromTemplate(statefulSet: StatefulSet, podName: string, overrides: Overrides): EtcdMember {
  const containers = statefulSet.spec.template.spec.containers.map((each) =>
    resolvePodFieldEnvVars(each, statefulSet, podName),
  );
  const parsedEtcdContainer = findEtcdContainer({ spec: { containers } });
  if (parsedEtcdContainer === undefined)
    throw unsupportedFailure(`No container of the StatefulSet ${statefulSet.metadata.name} runs etcd.`);
  const etcdContainerSpec = containers.find(({ name }) => name === parsedEtcdContainer.name)!;
  const { settings: etcdFlagValues } = parsedEtcdContainer;
  if (etcdFlagValues.has('wal-dir'))
    throw unsupportedFailure('etcd has a separate --wal-dir, which a RestoreRun does not support.');
  // If etcd has a configuration file, its flags cannot be relied on, because the file overrides them all and its
  // content is unknown.
  const readFlag = (flag: string): string | undefined => {
    const value = etcdFlagValues.has('config-file') ? undefined : etcdFlagValues.get(flag);
    return value === undefined || hasUnresolvedExpansion(value) ? undefined : value;
  };
  const requireOverrideOrFlag = (flag: string, field: keyof Overrides): string => {
    const value = overrides[field]?.replaceAll('$(POD_NAME)', podName) ?? readFlag(flag);
    if (value !== undefined) return value;
    throw unsupportedFailure(
      `The pod template does not show etcd's --${flag}. Give its value in into.${field}.`,
    );
  };
  const peerUrls = requireOverrideOrFlag('initial-advertise-peer-urls', 'peerUrl').split(',');
  return {
    pod: podName,
    container: etcdContainerSpec,
    peerUrls,
    name: readFlag('name') ?? podName,
    clientUrl: chooseClientUrl(
      statefulSet,
      podName,
      readFlag('advertise-client-urls'),
      etcdFlagValues.get('listen-client-urls') ?? peerUrls[0]!.replace(/:\d+$/, ''),
    ),
    ...locateDataDir(statefulSet, etcdContainerSpec, requireOverrideOrFlag('data-dir', 'dataDir'), podName),
  };
}

/** Fills in the variables whose values follow from the pod's name. */
function resolvePodFieldEnvVars(container: Container, { metadata }: StatefulSet, podName: string): Container {
  const valuesByFieldPath: Readonly<Record<string, string | undefined>> = {
    'metadata.name': podName,
    'metadata.namespace': metadata.namespace,
    "metadata.labels['statefulset.kubernetes.io/pod-name']": podName,
    "metadata.labels['apps.kubernetes.io/pod-index']": podName.slice(metadata.name.length + 1),
  };
  const env = (container.env ?? []).map((entry) => {
    const value = valuesByFieldPath[entry.valueFrom?.fieldRef?.fieldPath ?? ''];
    return value === undefined ? entry : { ...entry, value };
  });
  return { ...container, env: [{ name: 'HOSTNAME', value: podName }, ...env] };
}

/** Prefers the advertised URL, which the member's certificate names, if it addresses this very pod. */
function chooseClientUrl(
  statefulSet: StatefulSet,
  podName: string,
  advertisedUrls = '',
  listenUrls: string,
): string {
  const advertisedUrlOfPod = advertisedUrls
    .split(',')
    .find((url) => URL.parse(url)?.hostname.startsWith(`${podName}.`));
  if (advertisedUrlOfPod !== undefined) return advertisedUrlOfPod;
  const [, scheme = 'http', port = '2379'] = /^(https?):\/\/[^,]*?(?::(\d+))?(?:,|$)/.exec(listenUrls) ?? [];
  return `${scheme}://${podName}.${statefulSet.spec.serviceName ?? ''}.${statefulSet.metadata.namespace!}.svc:${port}`;
}

function locateDataDir(
  statefulSet: StatefulSet,
  { volumeMounts = [], env = [] }: Container,
  dataDir: string,
  podName: string,
): Pick<EtcdMember, 'claimTemplate' | 'dataDir'> {
  const getRelativeDataDir = (folder: string): string => path.posix.relative(folder, dataDir);
  const [mount] = volumeMounts
    .filter(({ mountPath }) => dataDir.startsWith('/') && !getRelativeDataDir(mountPath).startsWith('..'))
    .sort((a, b) => b.mountPath.length - a.mountPath.length);
  const claimTemplate = statefulSet.spec.volumeClaimTemplates?.find(
    ({ metadata }) => metadata.name === mount?.name,
  );
  if (mount === undefined || claimTemplate === undefined) {
    throw unsupportedFailure(
      `The data directory ${dataDir} of ${podName} is not on a volume from volumeClaimTemplates, so there is no volume to replace.`,
    );
  }
  const expandVariable = (matchedText: string, name: string): string =>
    env.findLast((each) => each.name === name)?.value ?? matchedText;
  const subPath = mount.subPath ?? mount.subPathExpr?.replaceAll(/\$\(([\w.-]+)\)/g, expandVariable) ?? '';
  if (hasUnresolvedExpansion(subPath))
    throw unsupportedFailure(`The subPathExpr ${subPath} of ${podName} is only known at run time.`);
  return { claimTemplate, dataDir: path.posix.join(subPath, getRelativeDataDir(mount.mountPath)) };
}
