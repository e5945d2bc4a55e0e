import { type StoredDefinition } from '@etcd-kloset/kloset';
import { type ClusterDefinition, hasTunnel } from '../config/cluster-definition.ts';
import { type ClusterRequest, type StoredDefinitionInput } from '../config/definition-schema.ts';
import { PlatformError } from '../errors.ts';
import { type Author } from './registry-types.ts';
import {
  readUnverifiedDefinition,
  readSecretsPayload,
  type SecretsPayload,
  readSecretsFolder,
} from './definition-envelope.ts';
import { mergeCredentials } from './merge-credentials.ts';
import { parseDefinition, parseDefinitionFromRequest } from './parse-definition.ts';
import { extractHostFiles, type SecretsCipher } from './secrets-cipher.ts';

/** Everything that is written to a store for one change of a cluster. */
export interface PreparedDefinition {
  /** The definition to sign. It contains no secret. */
  readonly input: StoredDefinitionInput;
  readonly payload: SecretsPayload | undefined;
}

/**
 * Separates a request into the definition to sign and its encrypted credentials and attachments.
 *
 * @param replaced the verified definition that the store holds now, if any
 * @throws PlatformError `cluster.invalid`, `cluster.credentials-required`, `credentials.unreadable`
 */
export async function splitDefinitionAndEncryptSecrets(
  request: ClusterRequest,
  author: Author,
  replaced: StoredDefinition | undefined,
  cipher: SecretsCipher,
  givenHostFiles?: string,
): Promise<PreparedDefinition> {
  const { credentials: givenCredentials, attachments: givenAttachments, ...plainFields } = request;
  const previousDefinition = tryParsePreviousDefinition(replaced?.definition);
  const previousEncryptedSecrets = readSecretsPayload(replaced?.definition);
  const { definition, credentials } = await mergeCredentials(
    parseDefinitionFromRequest(request, author),
    givenCredentials,
    previousDefinition && {
      definition: previousDefinition,
      decrypt: () => cipher.decryptCredentials(previousDefinition, previousEncryptedSecrets),
    },
  );
  const encryptedAttachments =
    givenAttachments === undefined && previousDefinition !== undefined
      ? cipher.extractAttachments(previousDefinition, previousEncryptedSecrets)
      : cipher.encryptAttachments(definition, givenAttachments ?? []);
  const hostFiles =
    definition.join &&
    (givenHostFiles ??
      (previousDefinition && extractHostFiles(previousDefinition, previousEncryptedSecrets)));
  const { storedSecrets, payload } = cipher.buildEncryptedPayload(
    definition,
    credentials,
    encryptedAttachments,
    hostFiles,
  );
  const obsoleteBefore =
    previousDefinition !== undefined && hasTunnel(previousDefinition)
      ? previousDefinition.storedSecrets?.obsoleteBefore
      : replaced && replaced.number + 1;
  const definitionToSign = {
    ...plainFields,
    tls: plainFields.tls ?? (definition.tls && {}),
    storedSecrets: storedSecrets && { ...storedSecrets, ...(hasTunnel(definition) && { obsoleteBefore }) },
  };
  // Validate again, because some rules also involve the attachments that were kept from the previous definition.
  parseDefinition(definitionToSign, author);
  return {
    input: definitionToSign,
    payload,
  };
}

/** A definition that this release cannot parse can still be replaced, but nothing of it is kept. */
function tryParsePreviousDefinition(rawEnvelope: unknown): (ClusterDefinition & Author) | undefined {
  if (rawEnvelope === undefined) return undefined;
  const secretsFolder = readSecretsFolder(rawEnvelope);
  try {
    return { ...parseDefinition(readUnverifiedDefinition(rawEnvelope), { secretsFolder }), secretsFolder };
  } catch (error) {
    if (error instanceof PlatformError) return undefined;
    throw error;
  }
}
