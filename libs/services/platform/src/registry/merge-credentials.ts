import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { normalizePem } from '@etcd-kloset/errors';
import { type ClusterDefinition, hasTunnel } from '../config/cluster-definition.ts';
import { CREDENTIAL_FIELDS, type CredentialField, type Credentials } from '../config/credentials-schema.ts';
import { type ClusterRequest, tunnelKeySchema } from '../config/definition-schema.ts';
import { type Finding } from '../config/problems/validation-messages.ts';
import { PlatformError } from '../errors.ts';
import { invalidDefinitionError } from './parse-definition.ts';

/** The definition that a request replaces. */
export interface PreviousCredentials {
  readonly definition: ClusterDefinition;
  /** Called only if a stored value is kept, so that credentials that cannot be decrypted can be replaced. */
  readonly decrypt: () => Credentials | Promise<Credentials>;
}

const SECRET_FIELDS: readonly CredentialField[] = ['key', 'password'];

/**
 * Combines the credentials of a request with the stored ones that it omits. A stored secret is never used for
 * another destination: otherwise anyone who can edit a cluster could have it sent to their own server.
 *
 * @returns the credentials, and the definition with TLS switched on if they include certificates
 * @throws PlatformError `cluster.credentials-required`, `cluster.invalid`; what `decrypt` throws
 */
export async function mergeCredentials(
  requested: ClusterDefinition,
  givenCredentials: ClusterRequest['credentials'] = {},
  previous?: PreviousCredentials,
): Promise<{ definition: ClusterDefinition; credentials: Credentials }> {
  const filePathsByCredential = getCredentialFilePaths(requested);
  if (
    requested.portForward !== undefined &&
    !isDeepStrictEqual(requested.portForward, previous?.definition.portForward)
  )
    throw invalidDefinitionError([
      {
        path: ['portForward'],
        message: 'cannot be set. Let the cluster join, which needs no open port either.',
      },
    ]);
  const reusedStoredFields = CREDENTIAL_FIELDS.filter(
    (field) =>
      previous?.definition.storedSecrets?.credentials?.fields.includes(field) === true &&
      givenCredentials[field] === undefined &&
      filePathsByCredential[field] === undefined &&
      (field !== 'password' || requested.auth !== undefined) &&
      (field !== 'tunnelKey' || hasTunnel(requested)),
  );
  const storedCredentials = reusedStoredFields.length === 0 ? {} : await previous!.decrypt();
  const mergedCredentials: Partial<Record<CredentialField, string>> = {};
  for (const field of CREDENTIAL_FIELDS) {
    const value = reusedStoredFields.includes(field) ? storedCredentials[field] : givenCredentials[field];
    if (typeof value === 'string')
      mergedCredentials[field] = field === 'password' || field === 'tunnelKey' ? value : normalizePem(value);
  }
  const usesTls = (mergedCredentials.ca ?? mergedCredentials.cert) !== undefined;
  const definition = { ...requested, tls: requested.tls ?? (usesTls ? DEFAULT_TLS : undefined) };

  const keptSecretFields = reusedStoredFields.filter((field) => SECRET_FIELDS.includes(field));
  const isSameDestination = (before: ClusterDefinition): boolean =>
    serializeCredentialDestination(before) === serializeCredentialDestination(definition) &&
    (storedCredentials.ca && normalizePem(storedCredentials.ca)) === mergedCredentials.ca;
  if (keptSecretFields.length > 0 && !isSameDestination(previous!.definition))
    throw credentialsRequiredError(keptSecretFields);

  const findings = [
    ...findMissingOrConflictingCredentials(definition, mergedCredentials),
    ...findPemProblems(mergedCredentials),
  ];
  if (findings.length > 0) throw invalidDefinitionError(findings);
  return { definition, credentials: mergedCredentials };
}

/**
 * All settings of a definition that decide which server receives the credentials, as one comparable text. Stored
 * credentials are encrypted for this text, so it must not change for an existing definition.
 */
export function serializeCredentialDestination({
  endpoints,
  onlyEndpoints,
  allowedEndpoints,
  tls,
  auth,
  portForward,
}: ClusterDefinition): string {
  return JSON.stringify([
    [...new Set(endpoints)].sort(),
    onlyEndpoints,
    allowedEndpoints?.toSorted(),
    tls && [tls.caFile, tls.serverName, tls.insecureSkipVerify],
    auth?.user,
    ...(portForward === undefined
      ? []
      : [
          portForward.server,
          portForward.pods.map(({ endpoint, namespace, name }) => `${endpoint} ${namespace}/${name}`).sort(),
        ]),
  ]);
}

const DEFAULT_TLS = {
  caFile: undefined,
  certFile: undefined,
  keyFile: undefined,
  serverName: undefined,
  insecureSkipVerify: false,
};

function getCredentialFilePaths({
  tls,
  auth,
}: ClusterDefinition): Partial<Record<CredentialField, string | undefined>> {
  return { ca: tls?.caFile, cert: tls?.certFile, key: tls?.keyFile, password: auth?.passwordFile };
}

function findMissingOrConflictingCredentials(
  definition: ClusterDefinition,
  credentials: Credentials,
): Finding[] {
  const filePathsByCredential = getCredentialFilePaths(definition);
  const findings = CREDENTIAL_FIELDS.filter(
    (field) => credentials[field] !== undefined && filePathsByCredential[field] !== undefined,
  ).map((field) => buildCredentialFinding(field, `and ${field}File exclude each other.`));
  if (credentials.cert !== undefined && credentials.key === undefined)
    findings.push(buildCredentialFinding('key', 'is missing: a client certificate needs its private key.'));
  if (credentials.key !== undefined && credentials.cert === undefined)
    findings.push(buildCredentialFinding('cert', 'is missing: a private key needs its client certificate.'));
  if (definition.auth === undefined && credentials.password !== undefined)
    findings.push({ path: ['auth', 'user'], message: 'is missing: a password needs a user.' });
  if (definition.auth !== undefined && (credentials.password ?? filePathsByCredential.password) === undefined)
    findings.push(
      buildCredentialFinding('password', 'is missing: auth.user needs a password, or auth.passwordFile.'),
    );
  if (hasTunnel(definition) && !tunnelKeySchema.safeParse(credentials.tunnelKey).success)
    findings.push({ path: ['join', 'hosts'], message: 'can be set only by a join job.' });
  return findings;
}

function findPemProblems(credentials: Credentials): Finding[] {
  const { cert, key } = credentials;
  const findings: Finding[] = [];
  for (const field of ['ca', 'cert'] as const) {
    const pem = credentials[field];
    if (pem !== undefined && parseCertificate(pem) === undefined)
      findings.push(buildCredentialFinding(field, describeBadPem(pem, 'certificate')));
  }
  if (key === undefined) return findings;
  const privateKey = parsePrivateKey(key);
  if (privateKey === undefined)
    findings.push(buildCredentialFinding('key', describeBadPem(key, 'private key')));
  else if (parseCertificate(cert ?? '')?.checkPrivateKey(privateKey) === false)
    findings.push(buildCredentialFinding('key', 'does not belong to the client certificate.'));
  return findings;
}

function describeBadPem(text: string, expected: 'certificate' | 'private key'): string {
  const pemBlockType = /-----BEGIN ([A-Z0-9 ]+)-----/.exec(text)?.[1]?.toLowerCase();
  if (pemBlockType === undefined) return `is not a ${expected} in PEM form, which starts with -----BEGIN.`;
  if (expected === 'private key' && text.includes('ENCRYPTED'))
    return 'is protected by a passphrase. Remove it with `openssl pkey`.';
  return pemBlockType.endsWith(expected)
    ? 'is incomplete or corrupt. Copy it again, from -----BEGIN to -----END.'
    : `is not a ${expected}: it starts with BEGIN ${pemBlockType.toUpperCase()}.`;
}

function parseCertificate(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}

function parsePrivateKey(pem: string): KeyObject | undefined {
  try {
    return createPrivateKey(pem);
  } catch {
    return undefined;
  }
}

function buildCredentialFinding(field: CredentialField, message: string): Finding {
  return { path: ['credentials', field], message };
}

function credentialsRequiredError(fields: readonly CredentialField[]): PlatformError {
  const settingPaths = fields.map((field) => `credentials.${field}`);
  return new PlatformError(
    'cluster.credentials-required',
    'The endpoints, the user or the TLS settings changed, and stored credentials are not sent to a new destination.',
    {
      advice: `Enter ${settingPaths.join(' and ')} again, or send null to remove the stored value.`,
      problems: settingPaths.map((path) => ({ path, message: 'must be entered again.' })),
    },
  );
}
