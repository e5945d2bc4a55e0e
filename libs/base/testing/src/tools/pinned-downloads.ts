/*
 * The files that are downloaded when a machine has no other source of a tool. Take a new checksum from the publisher:
 * `SHA256SUMS` of an etcd release, the `.sha256` or `.sha256sum` file beside kubectl or Helm, or conda-forge's index.
 * The present ones for etcd, kubectl and Helm are those that Kubespray pins in its `checksums.yml`.
 */

export interface PinnedFile {
  /** A `.tar.gz` archive with one top folder, a `.conda` package, or a single program. */
  readonly url: string;
  readonly sha256: string;
}

export interface DownloadSource {
  readonly kind: 'download';
  /** The files for each platform, such as `linux-x64`. They are unpacked into one folder. */
  readonly files: Readonly<Partial<Record<string, readonly PinnedFile[]>>>;
  /** The subfolder that contains the programs. */
  readonly bin: string;
  /** Whether the programs may need the machine's C library, and so must be tried before use. */
  readonly isDynamicallyLinked?: boolean;
}

type Checksums = Readonly<Record<'amd64' | 'arm64', string>>;

export const ETCD_3_5_RELEASE = fromEtcdRelease('3.5.33', {
  amd64: '5025b5b24d81a9616b6e284ccd439b9a3df055ef8fdcdc142af3ec8f6a3b3c95',
  arm64: '0764c5c0acef155f4bfa0487791cc5776adef66315bf16ec0653883bfd463a90',
});

export const ETCD_3_6_RELEASE = fromEtcdRelease('3.6.14', {
  amd64: 'ffe840ff9295808e88cce2794a18a5ac87f12a5203c8314d0bf6aa119b41bac5',
  arm64: 'fa1b80565ee6fc2df1ae6f57a508b221f3ecc7d591c317c581cd8281b0842b3e',
});

export const KUBECTL_RELEASE = fromRelease(
  (arch) => `https://dl.k8s.io/release/v1.34.11/bin/linux/${arch}/kubectl`,
  {
    amd64: '8efbb9435132a190920eb65a47a8c1ecf755ad85ab57a600c9bedbab460bb7a8',
    arm64: '5b045a4712674c88a56fd98eef4285689738b7fbe8735e1b9ee3509521af5cb4',
  },
);

export const HELM_RELEASE = fromRelease((arch) => `https://get.helm.sh/helm-v3.18.4-linux-${arch}.tar.gz`, {
  amd64: 'f8180838c23d7c7d797b208861fecb591d9ce1690d8704ed1e4cb8e2add966c1',
  arm64: 'c0a45e67eef0c7416a8a8c9e9d5d2d30d70e4f4d3f7bea5de28241fffa8f3b89',
});

/** Redis is released as source code, and compiling it would need a C compiler. */
export const REDIS_PACKAGES = fromCondaForge({
  'redis-server-7.2.11-h26f9b46_0': 'b3c7deed195bd314ae452ba917863039351946188284667556ecdd102e2cf704',
  'openssl-3.6.5-h781a0a9_0': '9c1533f1cf784f0e250919c0c9762d0b0e6bc727a79290ffb7cea1ceca1d038c',
});

export const MINIO_PACKAGE = fromCondaForge({
  'minio-server-2025.01.20.14.49.07-hbcca054_1':
    '64ec235861580506d91aea596e7459afe2587322567246a35b247318606db43b',
});

function fromEtcdRelease(version: string, checksums: Checksums): DownloadSource {
  const folder = `https://github.com/etcd-io/etcd/releases/download/v${version}`;
  return fromRelease((arch) => `${folder}/etcd-v${version}-linux-${arch}.tar.gz`, checksums);
}

function fromRelease(formatUrl: (arch: keyof Checksums) => string, checksums: Checksums): DownloadSource {
  return {
    kind: 'download',
    files: {
      'linux-x64': [{ url: formatUrl('amd64'), sha256: checksums.amd64 }],
      'linux-arm64': [{ url: formatUrl('arm64'), sha256: checksums.arm64 }],
    },
    bin: '',
  };
}

function fromCondaForge(checksumByPackage: Readonly<Record<string, string>>): DownloadSource {
  const files = Object.entries(checksumByPackage).map(([name, sha256]) => ({
    url: `https://conda.anaconda.org/conda-forge/linux-64/${name}.conda`,
    sha256,
  }));
  return { kind: 'download', files: { 'linux-x64': files }, bin: 'bin', isDynamicallyLinked: true };
}
