/*
 * Every distribution. Types, option choices and the API's enum are derived from this table. The command line loads it
 * at start-up, so the code that reads a host or builds a procedure is imported only when it is called.
 */
import type { Distribution, MemberDetection, Preset, UnsupportedDistribution } from './descriptor.ts';
import { listRancherLocations, RANCHER_TITLES, type RancherKind } from './k3s-and-rke2-layout.ts';
import { KUBELET, KUBELET_UNIT_PATHS, KUBERNETES } from './preset-paths.ts';

function includesMatch(pattern: RegExp): (names: readonly string[]) => boolean {
  return (names) => names.some((name) => pattern.test(name));
}

const kubeadm: Distribution<MemberDetection, Preset> = {
  title: 'kubeadm',
  detection: { runsAs: 'static-pod', namespace: 'kube-system' },
  preset: {
    listPaths: async (...args) => (await import('./kubeadm.ts')).findKubeadmPaths(...args),
    listLocations: () => [KUBERNETES, KUBELET, ...KUBELET_UNIT_PATHS],
    essentialFiles: {
      // Other authorities have a ca.key too, but only this one is in `certificatesDir`.
      "the key of the cluster's certificate authority": (names) =>
        names.some((name) => name.endsWith('/ca.key') && names.includes(name.replace(/ca\.key$/, 'sa.key'))),
      'the key that signs service account tokens': includesMatch(/\/sa\.key$/),
      "the control plane's manifests": includesMatch(/\/kube-apiserver[^/]*$/),
    },
  },
  snapshotSigns: { attachment: /^etc\/kubernetes\// },
  ownRestore: undefined,
  finalCheck: { command: 'kubectl get nodes', on: 'elsewhere' },
  supportsSetup: true,
};

const systemd: Distribution<MemberDetection, Preset> = {
  title: 'etcd under systemd',
  detection: { runsAs: 'unit' },
  preset: {
    listPaths: async (host) => (await import('./etcd-unit.ts')).findEtcdUnitPaths(host),
    listLocations: () => [
      'etc/systemd/system/etcd.service',
      'etc/systemd/system/etcd.service.d',
      'etc/default/etcd',
      'etc/etcd.env',
      'etc/etcd',
      'etc/ssl/etcd',
    ],
    essentialFiles: {},
  },
  snapshotSigns: {},
  ownRestore: undefined,
  finalCheck: undefined,
  supportsSetup: true,
};

function describeRancherDistribution(
  kind: RancherKind,
  kubectl: string,
): Distribution<MemberDetection, Preset> {
  return {
    title: RANCHER_TITLES[kind],
    detection: {
      runsAs: 'embedded',
      containerdRoot: `/var/lib/rancher/${kind}/agent/containerd`,
      findEtcd: async (...args) => (await import('./k3s-and-rke2.ts')).findEmbeddedEtcd(kind, ...args),
      findDatastoreProblem: async (files) =>
        (await import('./k3s-and-rke2.ts')).findSqliteProblem(files, kind),
    },
    preset: {
      listPaths: async (...args) => (await import('./k3s-and-rke2.ts')).findRancherPaths(kind, ...args),
      listLocations: (attachmentName) => listRancherLocations(kind, attachmentName),
      essentialFiles: {
        'the server token, which decrypts the certificate authorities': includesMatch(/\/server\/token$/),
      },
    },
    snapshotSigns: { attachment: new RegExp(`^(var/lib|etc)/rancher/${kind}/`), memberName: /-[0-9a-f]{8}$/ },
    ownRestore: {
      buildProcedure: async (request) =>
        (await import('./k3s-and-rke2-procedure.ts')).buildRancherProcedure(kind, request),
    },
    finalCheck: { command: `${kubectl} get nodes`, on: 'first' },
    supportsSetup: true,
  };
}

const k3s: Distribution<MemberDetection, Preset> = describeRancherDistribution('k3s', 'k3s kubectl');

const rke2: Distribution<MemberDetection, Preset> = describeRancherDistribution(
  'rke2',
  '/var/lib/rancher/rke2/bin/kubectl --kubeconfig /etc/rancher/rke2/rke2.yaml',
);

const openshift: Distribution<MemberDetection, Preset> = {
  title: 'OpenShift',
  detection: { runsAs: 'static-pod', namespace: 'openshift-etcd' },
  preset: {
    listPaths: async (host) => (await import('./openshift.ts')).findOpenShiftPaths(host),
    listLocations: () => [`${KUBERNETES}/static-pod-resources`],
    essentialFiles: { 'the static pod resources': includesMatch(/^etc\/kubernetes\/static-pod-resources\//) },
  },
  snapshotSigns: {
    attachment: /^etc\/kubernetes\/static-pod-resources\//,
    keyPrefix: /^\/(kubernetes|openshift)\.io/,
  },
  ownRestore: {
    buildProcedure: async (request) => (await import('./openshift.ts')).buildOpenshiftProcedure(request),
  },
  finalCheck: undefined,
  supportsSetup: false,
};

const talos: Distribution<undefined, undefined> = {
  title: 'Talos',
  detection: undefined,
  preset: undefined,
  snapshotSigns: { attachment: /^controlplane\.yaml$/ },
  ownRestore: {
    buildProcedure: async (request) => (await import('./talos.ts')).buildTalosProcedure(request),
  },
  finalCheck: { command: 'kubectl get nodes', on: 'elsewhere' },
  supportsSetup: false,
};

export const DISTRIBUTIONS = { kubeadm, systemd, k3s, rke2, openshift, talos } as const;

export const UNSUPPORTED_DISTRIBUTIONS: Readonly<Record<string, UnsupportedDistribution>> = {
  k0s: { recognise: async (files) => (await import('./k0s.ts')).recogniseK0s(files) },
};

export type DistributionName = keyof typeof DISTRIBUTIONS;

type NameWith<Field extends keyof Distribution> = {
  [Name in DistributionName]: (typeof DISTRIBUTIONS)[Name][Field] extends undefined ? never : Name;
}[DistributionName];

/** What runs etcd on a control-plane host. */
export type HostKind = NameWith<'detection'>;
export type AttachPreset = NameWith<'preset'>;

export const DISTRIBUTION_NAMES = Object.keys(DISTRIBUTIONS) as readonly DistributionName[];
export const HOST_KINDS: readonly HostKind[] = DISTRIBUTION_NAMES.filter(isHostKind);
export const ATTACH_PRESETS: readonly AttachPreset[] = DISTRIBUTION_NAMES.filter(isAttachPreset);

export function isHostKind(name: DistributionName | undefined): name is HostKind {
  return name !== undefined && DISTRIBUTIONS[name].detection !== undefined;
}

export function isAttachPreset(name: DistributionName): name is AttachPreset {
  return DISTRIBUTIONS[name].preset !== undefined;
}

/**
 * Whether a path is in a location that some preset covers. A recovery writes files only to these locations,
 * because it runs as root and any holder of a writer key can create a snapshot with arbitrary file names.
 * Files that the API server reads from other locations must be restored by hand.
 */
export function isPresetLocation(name: string): boolean {
  return ATTACH_PRESETS.flatMap((preset) => DISTRIBUTIONS[preset].preset.listLocations(name)).some(
    (location) => name === location || name.startsWith(`${location}/`),
  );
}
