/* Compares the keys with which a backup's Secrets are encrypted with those that the API servers have. */
import path from 'node:path/posix';
import { decodeText, isKlosetError } from '@etcd-kloset/errors';
import { parseEncryptionKeys } from '@etcd-kloset/kubernetes';
import { type RestorePlanView } from '../../api/kloset-api.ts';
import { hasKubeStatus } from '../../errors.ts';
import { type KubeRequests } from '../../kube/kube-client.ts';
import { buildObjectPath, type Workload } from '../../kube/workloads.ts';
import { type RestoreRun, type Scalable } from '../../resources/restore-run.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import { readSecret } from '../../secrets/read-secrets.ts';

/** The keys of KMS providers are not in the EncryptionConfiguration. */
const LOCAL_PROVIDERS = ['aescbc', 'aesgcm', 'secretbox'];

/**
 * Refuses a run if no API server among the clients has a key that the backup needs. Only names are compared, because the keys
 * must not leave their cluster.
 *
 * @returns the warnings for the plan
 * @throws RestoreFailure `restore-run.unreadable-secrets`; ControllerError
 */
export async function requireEncryptionKeys(
  kube: KubeRequests,
  { spec }: RestoreRun,
  clients: readonly Scalable[],
  { encryptionKeys = [] }: RestorePlanView,
): Promise<string[]> {
  const neededKeys = encryptionKeys
    .filter(({ provider }) => LOCAL_PROVIDERS.includes(provider))
    .map(formatKey);
  if (neededKeys.length === 0) return [];
  const keysByApiServer = (await Promise.all(clients.map((each) => readApiServerKeys(kube, each)))).flat();
  const missingKeys = neededKeys.filter((key) => !keysByApiServer.some((keys) => keys?.includes(key)));
  if (missingKeys.length === 0) return [];
  const keysText = missingKeys.join(', ');
  if (keysByApiServer.length === 0 || keysByApiServer.includes(undefined))
    return [`it is unknown whether the API servers have the encryption keys of the backup: ${keysText}`];
  const message = `no API server has these encryption keys of the backup, so their Secrets cannot be read: ${keysText}`;
  if (spec.into.acceptUnreadableSecrets === true) return [message];
  throw new RestoreFailure(
    'restore-run.unreadable-secrets',
    `The run is refused, because ${message}. Add them to the EncryptionConfiguration, and create a new run. To restore the data anyway, set into.acceptUnreadableSecrets.`,
  );
}

function formatKey({ provider, name }: { readonly provider: string; readonly name: string }): string {
  return `${provider} ${name}`;
}

/** Returns the keys of each API server in a workload, or undefined for one whose configuration is not in a readable Secret. */
async function readApiServerKeys(
  kube: KubeRequests,
  { kind, namespace, name }: Scalable,
): Promise<(string[] | undefined)[]> {
  const { containers = [], volumes = [] } =
    (await kube.find<Workload>(buildObjectPath(kind, namespace, name)))?.spec.template.spec ?? {};
  const keysByContainer: (string[] | undefined)[] = [];
  for (const { command = [], args = [], volumeMounts = [] } of containers) {
    const commandLine = [...command, ...args].join(' ');
    if (!commandLine.includes('--etcd-servers')) continue;
    const [, file] = /--encryption-provider-config[= ]["']?([^\s"']+)/.exec(commandLine) ?? [];
    if (file === undefined) {
      keysByContainer.push([]);
      continue;
    }
    const mount = volumeMounts.find(({ mountPath }) =>
      [file, path.dirname(file)].includes(path.resolve(mountPath)),
    );
    const { secretName, items = [] } = volumes.find((each) => each.name === mount?.name)?.secret ?? {};
    const fileName = mount?.subPath ?? path.basename(file);
    const field = items.find((each) => each.path === fileName)?.key ?? fileName;
    keysByContainer.push(
      secretName === undefined ? undefined : await readKeys(kube, namespace, secretName, field),
    );
  }
  return keysByContainer;
}

async function readKeys(
  kube: KubeRequests,
  namespace: string,
  secretName: string,
  field: string,
): Promise<string[] | undefined> {
  try {
    const config = (await readSecret(kube, namespace, secretName))?.data?.[field];
    return config === undefined
      ? undefined
      : parseEncryptionKeys(decodeText(Buffer.from(config, 'base64'))).map(formatKey);
  } catch (error) {
    if (hasKubeStatus(error, 403) || (isKlosetError(error) && error.code === 'encryption-config.bad'))
      return undefined;
    throw error;
  }
}
