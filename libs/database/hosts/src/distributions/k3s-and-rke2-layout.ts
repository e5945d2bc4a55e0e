import path from 'node:path';
import type { PresetPaths } from './preset-paths.ts';

/** K3s and RKE2 have the same layout, in folders named after them. */
export type RancherKind = 'k3s' | 'rke2';

export const RANCHER_TITLES: Readonly<Record<RancherKind, string>> = { k3s: 'K3s', rke2: 'RKE2' };

export const SERVICES: Readonly<Record<RancherKind, string>> = {
  k3s: 'k3s.service',
  rke2: 'rke2-server.service',
};

export function listRancherPaths(
  distribution: RancherKind,
  dataDir = `var/lib/rancher/${distribution}`,
): Omit<PresetPaths, 'apiServerFiles'> {
  const serverDir = `${dataDir}/server`;
  const systemdUnit = SERVICES[distribution];
  return {
    // The token encrypts the CA keys inside etcd, so a snapshot is useless without it.
    identifyingPaths: [`${serverDir}/token`],
    expectedPaths: [`${serverDir}/cred`, `${serverDir}/tls`],
    optionalPaths: [
      `${serverDir}/agent-token`,
      // This folder has config.yaml, registries.yaml and the files that they refer to.
      `etc/rancher/${distribution}`,
      // The cluster uses this password to recognise a node that rejoins under the same name.
      'etc/rancher/node/password',
      // The installer and administrators put server options here, such as the data directory.
      ...['', '.d', '.env'].map((suffix) => `etc/systemd/system/${systemdUnit}${suffix}`),
      `etc/default/${path.basename(systemdUnit, '.service')}`,
    ],
  };
}

export function listRancherLocations(kind: RancherKind, attachmentName: string): string[] {
  // The data directory may be anywhere except under the system folders.
  const dataDir = /^(?!(?:etc|usr)\/)(.+)\/server\//.exec(attachmentName)?.[1];
  return [`var/lib/rancher/${kind}/server`, ...Object.values(listRancherPaths(kind, dataDir)).flat()];
}
