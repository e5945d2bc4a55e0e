import path from 'node:path';

const KUBERNETES_PROGRAMS = [
  'kubeadm',
  'kubelet',
  'kubectl',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kube-proxy',
];
import {
  type DownloadSource,
  ETCD_3_5_RELEASE,
  ETCD_3_6_RELEASE,
  HELM_RELEASE,
  KUBECTL_RELEASE,
  MINIO_PACKAGE,
  REDIS_PACKAGES,
} from './pinned-downloads.ts';

/** A way to get a tool. The sources of a tool are tried in order. */
export type ToolSource =
  /** Programs on PATH. They are used if all of them exist and the version output matches. */
  | { readonly kind: 'path'; readonly version?: { readonly args: string[]; readonly pattern: RegExp } }
  /** Debian packages. `libraries` are additional packages that the programs load at run time. */
  | {
      readonly kind: 'debian';
      readonly suite: string;
      readonly packages: readonly string[];
      readonly libraries?: readonly string[];
      /** The flag that prints the version. Default: `--version`. */
      readonly versionFlag?: string;
    }
  /** A package from conda-forge, with its version. It is used only if `micromamba` is on PATH. */
  | { readonly kind: 'conda'; readonly package: string }
  /** `packages` maps each program to the Go package it is built from, pinned by the module in `folder`. */
  | {
      readonly kind: 'go';
      readonly folder: string;
      readonly packages: Readonly<Record<string, string>>;
      readonly linkerFlags?: readonly string[];
    }
  /** `modules` maps each program to its Python module. `requirements` pins all packages by hash. */
  | {
      readonly kind: 'pip';
      readonly requirements: string;
      readonly modules: Readonly<Record<string, string>>;
    }
  /** A `.tar.gz` distribution from Maven Central, as `GROUP:ARTIFACT:VERSION`. Its programs need its other files and Java. */
  | { readonly kind: 'maven'; readonly artifact: string; readonly sha256: string }
  /** Files with pinned checksums, which need no package manager. */
  | DownloadSource
  /** `folder` contains a package.json that depends on the tool, and a lock file. */
  | { readonly kind: 'npm'; readonly folder: string };

export interface ToolRow {
  readonly programs: readonly string[];
  readonly sources: readonly ToolSource[];
  /** Installation advice, shown if no source works. */
  readonly howToGetIt: string;
}

const CEPH_LIBRARIES =
  `librados2 librgw2 librbd1 libradosstriper1 libboost-thread1.74.0 libboost-context1.74.0 libboost-iostreams1.74.0
  libboost-program-options1.74.0 libboost-filesystem1.74.0 libfmt9 libnl-3-200 libnl-route-3-200 libibverbs1
  librdmacm1 libtcmalloc-minimal4 libgoogle-perftools4 libunwind8 liblua5.3-0 liboath0 librabbitmq4
  libaio1 libsnappy1v5 libleveldb1d libdaxctl1 libndctl6 libpmem1 libfuse2`.split(/\s+/);

/** Every program that tests, benchmarks and the quick start run, and where each one comes from. */
export const TOOLS = {
  'etcd-3.4': {
    programs: ['etcd', 'etcdctl'],
    sources: [etcdOnPath('3.4'), etcdFromDebian('bookworm')],
    howToGetIt: 'Put etcd and etcdctl 3.4 on PATH.',
  },
  'etcd-3.5': {
    programs: ['etcd', 'etcdctl', 'etcdutl'],
    sources: [etcdOnPath('3.5'), etcdFromDebian('trixie'), ETCD_3_5_RELEASE, etcdFromGo('3.5')],
    howToGetIt: 'Put etcd, etcdctl and etcdutl 3.5 on PATH.',
  },
  'etcd-3.6': {
    programs: ['etcd', 'etcdctl', 'etcdutl'],
    sources: [etcdOnPath('3.6'), ETCD_3_6_RELEASE, etcdFromGo('3.6')],
    howToGetIt: 'Put etcd, etcdctl and etcdutl 3.6 on PATH.',
  },
  'etcd-3.7': {
    programs: ['etcd', 'etcdctl', 'etcdutl'],
    sources: [etcdOnPath('3.7'), etcdFromGo('3.7')],
    howToGetIt: 'Put etcd, etcdctl and etcdutl 3.7 on PATH, or install Go.',
  },
  // Tests run it against a restored etcd. It needs no other Kubernetes component.
  'kube-apiserver': {
    programs: ['kube-apiserver'],
    sources: [
      { kind: 'path', version: { args: ['--version'], pattern: /^Kubernetes v1\.3[4-9]\./ } },
      { kind: 'conda', package: 'kubernetes-server=1.34' },
      {
        kind: 'go',
        folder: getVersionPinFolder('kube-apiserver'),
        packages: { 'kube-apiserver': 'k8s.io/kubernetes/cmd/kube-apiserver' },
      },
    ],
    howToGetIt: 'Put kube-apiserver 1.34 or later on PATH, or install micromamba or Go.',
  },
  // Creates pods and service account tokens, and garbage-collects objects whose owner was deleted.
  'kube-controller-manager': {
    programs: ['kube-controller-manager'],
    sources: [
      { kind: 'path', version: { args: ['--version'], pattern: /^Kubernetes v1\.3[4-9]\./ } },
      { kind: 'conda', package: 'kubernetes-server=1.34' },
      {
        kind: 'go',
        folder: getVersionPinFolder('kube-controller-manager'),
        packages: { 'kube-controller-manager': 'k8s.io/kubernetes/cmd/kube-controller-manager' },
      },
    ],
    howToGetIt: 'Put kube-controller-manager 1.34 or later on PATH, or install micromamba or Go.',
  },
  'kube-scheduler': {
    programs: ['kube-scheduler'],
    sources: [
      { kind: 'path', version: { args: ['--version'], pattern: /^Kubernetes v1\.3[4-9]\./ } },
      { kind: 'conda', package: 'kubernetes-server=1.34' },
    ],
    howToGetIt: 'Put kube-scheduler 1.34 or later on PATH, or install micromamba.',
  },
  restic: {
    programs: ['restic'],
    sources: [{ kind: 'path' }, { kind: 'debian', suite: 'trixie', packages: ['restic'] }],
    howToGetIt: 'Put restic on PATH.',
  },
  // Hybrid (post-quantum) keys need version 1.3.
  age: {
    programs: ['age', 'age-keygen'],
    sources: [
      { kind: 'path', version: { args: ['--version'], pattern: /^v?1\.([3-9]|\d\d)\b/ } },
      { kind: 'debian', suite: 'forky', packages: ['age'] },
      { kind: 'conda', package: 'age=1.3.1' },
      {
        kind: 'go',
        folder: getVersionPinFolder('age'),
        packages: { age: 'filippo.io/age/cmd/age', 'age-keygen': 'filippo.io/age/cmd/age-keygen' },
      },
    ],
    howToGetIt: 'Put age and age-keygen 1.3 or later on PATH, or install micromamba or Go.',
  },
  redis: {
    programs: ['redis-server'],
    sources: [
      { kind: 'path', version: { args: ['--version'], pattern: /\bv=([7-9]|\d\d)\./ } },
      redisFromDebian('bookworm', ['libatomic1', 'libjemalloc2', 'liblzf1', 'libssl3']),
      redisFromDebian('trixie', ['libatomic1', 'libjemalloc2', 'liblzf1', 'libssl3t64']),
      REDIS_PACKAGES,
    ],
    howToGetIt: 'Put redis-server 7 or later on PATH (Debian and Ubuntu: apt-get install redis-server).',
  },
  // Builds kustomizations, which needs no cluster.
  kubectl: {
    programs: ['kubectl'],
    sources: [
      { kind: 'path', version: { args: ['version', '--client'], pattern: /Kustomize Version: v5\./ } },
      { kind: 'debian', suite: 'trixie', packages: ['kubectl'] },
      KUBECTL_RELEASE,
    ],
    howToGetIt: 'Put kubectl 1.27 or later on PATH.',
  },
  // Renders the chart, which needs no cluster.
  helm: {
    programs: ['helm'],
    sources: [
      { kind: 'path', version: { args: ['version', '--short'], pattern: /^v3\.(1[4-9]|[2-9]\d)\./ } },
      { kind: 'conda', package: 'kubernetes-helm=3.19.0' },
      HELM_RELEASE,
      { kind: 'go', folder: getVersionPinFolder('helm'), packages: { helm: 'helm.sh/helm/v3/cmd/helm' } },
    ],
    howToGetIt: 'Put helm 3.14 or a later 3 on PATH, or install micromamba or Go.',
  },
  // Writes the objects of a release with server-side apply, unlike Helm 3.
  'helm-4': {
    programs: ['helm'],
    sources: [
      { kind: 'path', version: { args: ['version', '--short'], pattern: /^v4\./ } },
      { kind: 'conda', package: 'kubernetes-helm=4.2.0' },
    ],
    howToGetIt: 'Put helm 4 on PATH, or install micromamba.',
  },
  // An operator that creates its workloads once, and needs no kubelet to run.
  'dask-operator': {
    programs: ['python'],
    sources: [
      {
        kind: 'pip',
        requirements: path.join(getVersionPinFolder('dask-operator'), 'requirements.txt'),
        modules: {},
      },
    ],
    howToGetIt: 'Install Python 3.15 or later with its module venv.',
  },
  // The controllers that issue a certificate for an Ingress, and overwrite its Secret.
  'cert-manager': {
    programs: ['cert-manager'],
    sources: [{ kind: 'go', folder: getVersionPinFolder('cert-manager'), packages: { 'cert-manager': '.' } }],
    howToGetIt: 'Install Go.',
  },
  // Checks the Prometheus rules and runs the alert tests.
  promtool: {
    programs: ['promtool'],
    sources: [{ kind: 'path' }, { kind: 'debian', suite: 'trixie', packages: ['promtool'] }],
    howToGetIt: 'Put promtool, which comes with Prometheus, on PATH.',
  },
  // Generates requests from the OpenAPI document and validates the responses against it.
  schemathesis: {
    programs: ['schemathesis'],
    sources: [
      // The version is exact, because the generated requests and the checks change between versions.
      { kind: 'path', version: { args: ['--version'], pattern: /version 4\.32\.5\b/ } },
      {
        kind: 'pip',
        requirements: path.join(getVersionPinFolder('schemathesis'), 'requirements.txt'),
        modules: { schemathesis: 'schemathesis.cli' },
      },
    ],
    howToGetIt: 'Install Python 3.15 or later with its module venv.',
  },
  sshd: {
    programs: ['sshd'],
    sources: [
      { kind: 'path' },
      {
        kind: 'debian',
        suite: 'bookworm',
        packages: ['openssh-server'],
        libraries: ['libwrap0'],
        versionFlag: '-V',
      },
    ],
    howToGetIt: 'Install OpenSSH (Debian: apt-get install openssh-server openssh-client).',
  },
  // The baseline for the storage benchmark, and an S3 server.
  rclone: {
    programs: ['rclone'],
    sources: [
      { kind: 'path' },
      { kind: 'conda', package: 'rclone=1.73.3' },
      { kind: 'debian', suite: 'forky', packages: ['rclone'] },
    ],
    howToGetIt: 'Put rclone 1.65 or later on PATH, or install micromamba.',
  },
  // A monitor, one OSD and the S3 gateway.
  ceph: {
    programs: ['radosgw', 'radosgw-admin', 'ceph-mon', 'ceph-osd', 'monmaptool'],
    sources: [
      {
        kind: 'debian',
        suite: 'bookworm',
        packages: ['radosgw', 'ceph-mon', 'ceph-osd', 'ceph-base', 'ceph-common'],
        libraries: CEPH_LIBRARIES,
      },
    ],
    howToGetIt: 'It is downloaded from a Debian mirror, and needs the libraries of Debian 12.',
  },
  tinyproxy: {
    programs: ['tinyproxy'],
    sources: [
      { kind: 'path' },
      { kind: 'debian', suite: 'bookworm', packages: ['tinyproxy-bin'], versionFlag: '-v' },
    ],
    howToGetIt: 'Put tinyproxy on PATH.',
  },
  seaweedfs: {
    programs: ['weed'],
    sources: [{ kind: 'path' }, { kind: 'conda', package: 'seaweedfs=4.18' }],
    howToGetIt: 'Put weed 4 or later on PATH, or install micromamba.',
  },
  moto: {
    programs: ['moto_server'],
    sources: [
      {
        kind: 'pip',
        requirements: path.join(getVersionPinFolder('moto'), 'requirements.txt'),
        modules: { moto_server: 'moto.server' },
      },
    ],
    howToGetIt: 'Install Python 3.15 or later with its module venv.',
  },
  // With bullmq and openapi-python-client.
  'python-clients': {
    programs: ['python'],
    sources: [
      {
        kind: 'pip',
        requirements: path.join(getVersionPinFolder('python-clients'), 'requirements.txt'),
        modules: {},
      },
    ],
    howToGetIt: 'Install Python 3.15 or later with its module venv.',
  },
  // With the packages that docs/store-format.py needs.
  'store-format': {
    programs: ['python'],
    sources: [
      {
        kind: 'pip',
        requirements: path.join(getVersionPinFolder('store-format'), 'requirements.txt'),
        modules: {},
      },
    ],
    howToGetIt: 'Install Python 3.15 or later with its module venv.',
  },
  minio: {
    programs: ['minio'],
    sources: [
      { kind: 'path', version: { args: ['--version'], pattern: /RELEASE\.20(2[5-9]|[3-9]\d)-/ } },
      { kind: 'conda', package: 'minio-server=2025.01.20.14.49.07' },
      MINIO_PACKAGE,
      { kind: 'go', folder: getVersionPinFolder('minio'), packages: { minio: 'github.com/minio/minio' } },
    ],
    howToGetIt: 'Put minio of 2025 or later on PATH, or install micromamba or Go.',
  },
  // MinIO's client. PATH is not searched, because Midnight Commander has the same name.
  mc: {
    programs: ['mc'],
    sources: [{ kind: 'conda', package: 'minio-client=2025.08.13.08.35.41' }],
    howToGetIt: 'Install micromamba.',
  },
  aws: {
    programs: ['aws'],
    sources: [{ kind: 'path' }, { kind: 'conda', package: 'awscli=2.36.47' }],
    howToGetIt: 'Put the AWS CLI on PATH, or install micromamba.',
  },
  // A second, independent S3 implementation.
  versitygw: {
    programs: ['versitygw'],
    sources: [
      {
        kind: 'go',
        folder: getVersionPinFolder('versitygw'),
        packages: { versitygw: 'github.com/versity/versitygw/cmd/versitygw' },
      },
    ],
    howToGetIt: 'Install Go.',
  },
  // The runtime of the test hosts. Version 2.2 changed how images are mounted, and Debian and conda-forge have none as new.
  containerd: {
    programs: ['containerd', 'containerd-shim-runc-v2', 'ctr'],
    sources: [
      {
        kind: 'go',
        folder: getVersionPinFolder('containerd'),
        packages: {
          containerd: 'github.com/containerd/containerd/v2/cmd/containerd',
          'containerd-shim-runc-v2': 'github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2',
          ctr: 'github.com/containerd/containerd/v2/cmd/ctr',
        },
      },
    ],
    howToGetIt: 'Install Go.',
  },
  // The newest Kubernetes of the test hosts, which conda-forge lacks. kubeadm needs to know its own version.
  'kubernetes-1.37': {
    programs: KUBERNETES_PROGRAMS,
    sources: [
      {
        kind: 'go',
        folder: getVersionPinFolder('kubernetes'),
        packages: Object.fromEntries(
          KUBERNETES_PROGRAMS.map((name) => [name, `k8s.io/kubernetes/cmd/${name}`]),
        ),
        linkerFlags: ['gitVersion=v1.37.3', 'gitMajor=1', 'gitMinor=37'].map(
          (each) => `-X k8s.io/component-base/version.${each}`,
        ),
      },
    ],
    howToGetIt: 'Install Go.',
  },
  // Microsoft's Azure Blob Storage emulator.
  azurite: {
    programs: ['azurite-blob'],
    sources: [{ kind: 'npm', folder: getVersionPinFolder('azurite') }],
    howToGetIt: 'It is downloaded once from the npm registry, which must be reachable.',
  },
  // Checks the GitHub workflows.
  actionlint: {
    programs: ['actionlint'],
    sources: [{ kind: 'path' }, { kind: 'conda', package: 'actionlint=1.7.12' }],
    howToGetIt: 'Put actionlint on PATH, or install micromamba.',
  },
  // An OpenID Connect provider.
  keycloak: {
    programs: ['kc.sh'],
    sources: [
      {
        kind: 'maven',
        artifact: 'org.keycloak:keycloak-quarkus-dist:26.4.7',
        sha256: 'aca60ab72ae4d67adc6b8fe7fca5e08d16a6bb5e4a4f2ebb54050e3f5503fd2b',
      },
    ],
    howToGetIt: 'Install Maven 3.10 and Java 25 or later.',
  },
  // A browser, for the console.
  chromium: {
    programs: ['chromium'],
    sources: [{ kind: 'path', version: { args: ['--version'], pattern: /^Chromium 1[2-9]\d\./ } }],
    howToGetIt: 'Put chromium on PATH (Debian: apt-get install chromium).',
  },
  // Parses compose files, which needs no container engine.
  // The client and the engine, for the test hosts. dockerd is in the folder sbin beside the client's folder.
  docker: {
    programs: ['docker'],
    sources: [{ kind: 'debian', suite: 'trixie', packages: ['docker-cli', 'docker.io'] }],
    howToGetIt: 'It is downloaded from a Debian mirror.',
  },
  'docker-compose': {
    programs: ['docker-compose'],
    sources: [
      { kind: 'path', version: { args: ['version'], pattern: /version v?([2-9]|\d\d)\./ } },
      { kind: 'debian', suite: 'trixie', packages: ['docker-compose'] },
    ],
    howToGetIt: 'Put docker-compose 2 or later on PATH.',
  },
} as const satisfies Record<string, ToolRow>;

export type ToolName = keyof typeof TOOLS;

function etcdOnPath(minor: string): ToolSource {
  const versionOutputPattern = new RegExp(`etcd Version: ${minor.replace('.', '\\.')}\\.`);
  return { kind: 'path', version: { args: ['--version'], pattern: versionOutputPattern } };
}

function etcdFromDebian(suite: string): ToolSource {
  return { kind: 'debian', suite, packages: ['etcd-server', 'etcd-client'] };
}

function redisFromDebian(suite: string, libraries: readonly string[]): ToolSource {
  return { kind: 'debian', suite, packages: ['redis-server', 'redis-tools'], libraries };
}

function etcdFromGo(minor: string): ToolSource {
  return {
    kind: 'go',
    folder: getVersionPinFolder(`etcd-${minor}`),
    packages: {
      etcd: 'go.etcd.io/etcd/server/v3',
      etcdctl: 'go.etcd.io/etcd/etcdctl/v3',
      etcdutl: 'go.etcd.io/etcd/etcdutl/v3',
    },
  };
}

/** Returns the folder with the files that pin a tool's version. */
function getVersionPinFolder(name: string): string {
  return path.resolve(import.meta.dirname, '../../../../../tools/pinned', name);
}
