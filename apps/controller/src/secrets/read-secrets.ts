import { decodeText, decodeTextStrictly } from '@etcd-kloset/errors';
import { type JsonObject, toManifest, toYaml } from '@etcd-kloset/kubernetes';
import { type CredentialField, MAX_ATTACHMENT_BYTES } from '@etcd-kloset/platform';
import { type KubeClient } from '../kube/kube-client.ts';
import { type SecretObject } from '../kube/kube-object.ts';
import { type BackupTarget } from '../resources/backup-target.ts';
import { listSecretReferences } from '../resources/target-schema.ts';
import { TargetProblem } from '../target-problem.ts';

type Kube = Pick<KubeClient, 'find'>;

/** `null` tells the API to remove a stored value. */
export type TargetCredentials = Record<Exclude<CredentialField, 'tunnelKey'>, string | null>;

export interface AttachedSecrets {
  /**
   * The Secrets as YAML for `kubectl apply`, with their types and labels. Undefined if the target attaches
   * none.
   */
  readonly manifests: string | undefined;
  /** The names of optional Secrets that do not exist. */
  readonly missing: readonly string[];
}

/** @throws TargetProblem `SecretMissing`; ControllerError */
export async function readCredentials(
  kube: Kube,
  { metadata, spec }: BackupTarget,
): Promise<TargetCredentials> {
  const credentials: TargetCredentials = { ca: null, cert: null, key: null, password: null };
  const secretsByName = new Map<string, SecretObject>();
  for (const { field, secretName, key } of listSecretReferences(spec)) {
    // Each Secret is read once, so that a certificate and its key come from the same version.
    const secret = secretsByName.get(secretName) ?? (await readSecret(kube, metadata.namespace!, secretName));
    if (secret === undefined) throw missingSecretProblem(secretName);
    secretsByName.set(secretName, secret);
    const { data = {} } = secret;
    const bytes = Buffer.from(Object.hasOwn(data, key) ? data[key]! : '', 'base64');
    if (bytes.length === 0)
      throw new TargetProblem(
        'SecretMissing',
        `The key ${key} of the Secret ${secretName} is missing or empty.`,
      );
    credentials[field as keyof TargetCredentials] =
      field === 'password' ? decodePassword(bytes, secretName, key) : decodeText(bytes);
  }
  return credentials;
}

/** As with a password file, the password is the first line. */
function decodePassword(bytes: Uint8Array, secretName: string, key: string): string {
  try {
    return decodeTextStrictly(bytes).split(/[\r\n]/, 1)[0]!;
  } catch {
    throw new TargetProblem('SecretMissing', `The key ${key} of the Secret ${secretName} is not UTF-8 text.`);
  }
}

/** @throws TargetProblem `SecretMissing` unless the Secret is optional, `NoRoom`; ControllerError */
export async function readAttachedSecrets(
  kube: Kube,
  { metadata, spec }: BackupTarget,
): Promise<AttachedSecrets> {
  const { attach = [] } = spec;
  const manifests: string[] = [];
  const missingOptionalSecretNames: string[] = [];
  let totalManifestBytes = 0;
  for (const { secretName, optional = false } of attach) {
    const secret = await readSecret(kube, metadata.namespace!, secretName);
    if (secret === undefined) {
      if (!optional) throw missingSecretProblem(secretName);
      missingOptionalSecretNames.push(secretName);
      continue;
    }
    const manifest = toYaml(toManifest(secret as unknown as JsonObject).manifest);
    totalManifestBytes += Buffer.byteLength(manifest);
    if (totalManifestBytes > MAX_ATTACHMENT_BYTES)
      throw new TargetProblem(
        'NoRoom',
        `With ${secretName}, the attached Secrets exceed ${MAX_ATTACHMENT_BYTES / 1024} KiB. Attach fewer or smaller Secrets.`,
      );
    manifests.push(manifest);
  }
  const missingSecretYamlComments = missingOptionalSecretNames.map(
    (name) => `# There was no Secret ${name}.\n`,
  );
  return {
    manifests: attach.length === 0 ? undefined : missingSecretYamlComments.join('') + manifests.join('---\n'),
    missing: missingOptionalSecretNames,
  };
}

/** Secrets are read one by one, so that the controller needs no permission to list them. */
export function readSecret(kube: Kube, namespace: string, name: string): Promise<SecretObject | undefined> {
  return kube.find<SecretObject>(buildSecretPath(namespace, name));
}

export function buildSecretPath(namespace: string, name: string): string {
  return `/api/v1/namespaces/${namespace}/secrets/${encodeURIComponent(name)}`;
}

function missingSecretProblem(name: string): TargetProblem {
  return new TargetProblem('SecretMissing', `The Secret ${name} does not exist in this namespace.`);
}
