import { findEtcdServices } from '../etcd-services.ts';
import { type HostFiles } from '../host-files.ts';
import { hasUnresolvedExpansion } from '../shell-commands.ts';
import { type PresetPaths, toAttachmentName } from './preset-paths.ts';

/** The files of the systemd units that run etcd: the units, their configuration, and their certificates. */
export async function findEtcdUnitPaths(host: HostFiles): Promise<PresetPaths> {
  const { services } = await findEtcdServices(host, []);
  const paths = services.flatMap(({ start: { unit, settings, toHostPath, clientTls }, environmentFiles }) => [
    `/etc/systemd/system/${unit!}.d`,
    ...environmentFiles,
    ...clientTls.flatMap(({ caFile, certFile, keyFile }) => [caFile, certFile, keyFile]),
    ...[...settings].flatMap(([flag, value]) => {
      const isFile = flag.endsWith('-file') && value !== '' && !hasUnresolvedExpansion(value);
      const file = isFile ? toHostPath(value) : undefined;
      if (file === undefined) return [];
      return flag.endsWith('trusted-ca-file') ? [file, getCaKeyFile(file)] : [file];
    }),
  ]);
  const unitFiles = services.map(({ start }) => toAttachmentName(start.configuredIn));
  return {
    identifyingPaths: unitFiles.length > 0 ? unitFiles : ['etc/systemd/system/etcd.service'],
    expectedPaths: [],
    optionalPaths: paths.map(toAttachmentName),
    apiServerFiles: [],
  };
}

/** Returns where kubeadm (`ca.key`) or cfssl and kubespray (`ca-key.pem`) keep the key of an authority's certificate. */
export function getCaKeyFile(certificate: string): string {
  return certificate.endsWith('.pem')
    ? certificate.replace(/\.pem$/, '-key.pem')
    : certificate.replace(/(\.\w+)?$/, '.key');
}
