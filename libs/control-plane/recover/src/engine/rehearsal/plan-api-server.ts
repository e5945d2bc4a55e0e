/* Derives the API server of a rehearsal from the backed-up manifest. */
import path from 'node:path';
import { findApiServerCommand, parseApiServerSettings, parsePods, parseYaml } from '@etcd-kloset/hosts';
import { type AttachedFile } from '@etcd-kloset/restore';
import { RecoverError } from '../../errors.ts';
import { isManifestCopy } from '../../host/attached-pods.ts';
import { ADMIN_KUBECONFIG } from '../../host/host-probes.ts';
import { API_SERVER_PORT, type ApiServerPlan, ETCD_URL } from '../../host/rehearsal/job.ts';

/** The flags that tie an API server to its host and to production's etcd. */
const REPLACED_FLAGS =
  /^(etcd-(servers|servers-overrides|cafile|certfile|keyfile)|bind-address|secure-port)$/;

/** The variables also reach the host's `chroot`, which runs as root, so those such as LD_PRELOAD are left out. */
const KEPT_VARIABLES = /^(GO|KUBE)/;

export function isApiServerManifest({ name, wholePath }: Pick<AttachedFile, 'name' | 'wholePath'>): boolean {
  return (
    wholePath === true &&
    !isManifestCopy(name) &&
    /manifests\/kube-apiserver\.(ya?ml|json|manifest)$/.test(name)
  );
}

/**
 * @param attachedFiles they must include the API server's manifest
 * @throws RecoverError `recover.no-manifests`; HostError `host.malformed`
 */
export function planApiServer(attachedFiles: readonly AttachedFile[]): ApiServerPlan {
  const hostFiles = new Map(
    attachedFiles.filter(({ wholePath }) => wholePath === true).map((file) => [`/${file.name}`, file]),
  );
  const manifest = attachedFiles.find(isApiServerManifest)!;
  const pods = parsePods(parseYaml(toText(manifest), `/${manifest.name}`));
  const found = findApiServerCommand(pods);
  if (found !== undefined && /^\w/.test(found.container.image)) {
    const { container, command, flags } = found;
    const { image, toHostPath, mountPaths = [] } = container;
    const { reads, etcdPrefix = 'registry', encryptionConfig } = parseApiServerSettings(flags, toHostPath);
    const encryptionFile = encryptionConfig === undefined ? undefined : hostFiles.get(encryptionConfig);
    return {
      image,
      command: [command.program, ...adaptFlags(flags)],
      variables: Object.fromEntries([...command.variables].filter(([name]) => KEPT_VARIABLES.test(name))),
      files: [...hostFiles].flatMap(([hostPath, file]) => {
        const containerPaths = mountPaths
          .map((mountPath) =>
            path.posix.join(mountPath, path.posix.relative(toHostPath(mountPath) ?? '/', hostPath)),
          )
          .filter((containerPath) => toHostPath(containerPath) === hostPath);
        if (hostPath === ADMIN_KUBECONFIG) containerPaths.push(hostPath);
        return [...new Set(containerPaths)].map((name) => ({ ...file, name }));
      }),
      missingFiles: [...new Set([...reads, ADMIN_KUBECONFIG])].filter((file) => !hostFiles.has(file)),
      secretKeyPrefix: path.posix.join('/', etcdPrefix, 'secrets/'),
      encryptionConfig: encryptionFile && toText(encryptionFile),
    };
  }
  throw new RecoverError('recover.no-manifests', `the backup's /${manifest.name} starts no kube-apiserver`, {
    advice: 'Choose another restore point.',
  });
}

function adaptFlags(flags: readonly (readonly [name: string, value: string])[]): string[] {
  return [
    // Without a route, the API server cannot choose an address. The manifest's own flag overrides this one.
    '--advertise-address=192.0.2.1',
    ...flags.filter(([name]) => !REPLACED_FLAGS.test(name)).map(([name, value]) => `--${name}=${value}`),
    `--etcd-servers=${ETCD_URL}`,
    // The volume of the audit log does not exist, so the log goes to standard output, which is discarded.
    ...(flags.some(([name]) => name === 'audit-log-path') ? ['--audit-log-path=-'] : []),
    '--bind-address=127.0.0.1',
    `--secure-port=${API_SERVER_PORT}`,
  ];
}

function toText({ bytes }: AttachedFile): string {
  return Buffer.from(bytes).toString();
}
