import { hash, X509Certificate } from 'node:crypto';
import {
  decryptEtcdCredentials,
  encryptOwnerOnlyAttachment,
  encryptEtcdCredentials,
  type KeyRing,
  KlosetStoreError,
} from '@etcd-kloset/kloset';
import { type ClusterDefinition, hasTunnel } from '../config/cluster-definition.ts';
import {
  CREDENTIAL_FIELDS,
  type Credentials,
  MAX_ATTACHMENT_BYTES,
  type StoredSecrets,
} from '../config/credentials-schema.ts';
import { type ClusterRequest } from '../config/definition-schema.ts';
import { readSecretSync } from '../config/source/variables.ts';
import { PlatformError } from '../errors.ts';
import { type SecretsPayload } from './definition-envelope.ts';
import { serializeCredentialDestination } from './merge-credentials.ts';
import { invalidDefinitionError } from './parse-definition.ts';

/** An attachment that only the store's owner can decrypt. */
export interface EncryptedAttachment {
  readonly name: string;
  /** Bytes of the plain file. */
  readonly size: number;
  readonly encrypted: Uint8Array;
}

/**
 * The size limit for a cluster's encrypted attachments. A configuration object has at most 1 MiB, and the definition
 * and its credentials need part of that.
 */
const MAX_ENCRYPTED_BYTES = 800 * 1024;
/** The retry delay, which allows for a service that sees a replaced key file a minute later than the API does. */
const RETRY_AFTER_MS = 60_000;
/** The API replaces an unreadable key of a tunnel in a job's first round. */
const RESTART_JOIN_JOB =
  'restart the join job in that cluster with `kubectl -n kube-system rollout restart daemonset/etcd-kloset-join`';

/** Encrypts and decrypts the credentials and attachments that are stored beside a cluster's definition. */
export class SecretsCipher {
  readonly #ring: KeyRing;
  readonly #keyFile: string | undefined;

  /** @param keyFile `definitions.credentialsKeyFile`, read at each use */
  constructor(ring: KeyRing, keyFile: string | undefined) {
    this.#ring = ring;
    this.#keyFile = keyFile;
  }

  /** @throws PlatformError `cluster.invalid` if the files are too large or share a name */
  encryptAttachments(
    { name: cluster }: ClusterDefinition,
    files: NonNullable<ClusterRequest['attachments']>,
  ): EncryptedAttachment[] {
    const invalidAttachmentsError = (message: string): Error =>
      invalidDefinitionError([{ path: ['attachments'], message }]);
    if (new Set(files.map(({ name }) => name)).size < files.length)
      throw invalidAttachmentsError('has two files with the same name.');
    if (sumNumbers(files.map(({ content }) => Buffer.byteLength(content, 'base64'))) > MAX_ATTACHMENT_BYTES)
      throw invalidAttachmentsError(`has more than ${MAX_ATTACHMENT_BYTES / 1024} KiB in total.`);
    const encryptedAttachments = files.map(({ name, content }) => {
      const bytes = Buffer.from(content, 'base64');
      const ciphertext = encryptOwnerOnlyAttachment(this.#ring, this.#ring.getClusterId(cluster), bytes);
      return { name, size: bytes.length, encrypted: ciphertext };
    });
    if (sumNumbers(encryptedAttachments.map(({ encrypted }) => encrypted.length)) > MAX_ENCRYPTED_BYTES)
      throw invalidAttachmentsError(
        `has more than ${MAX_ENCRYPTED_BYTES / 1024} KiB in total after compression.`,
      );
    return encryptedAttachments;
  }

  /** @returns the summary for the signed definition and the ciphertext to store beside it; neither if there is nothing to store */
  buildEncryptedPayload(
    definition: ClusterDefinition,
    credentials: Credentials,
    attachments: readonly EncryptedAttachment[],
    hostFiles?: string,
  ): { storedSecrets?: StoredSecrets; payload?: SecretsPayload } {
    const presentCredentialFields = CREDENTIAL_FIELDS.filter((field) => credentials[field] !== undefined);
    if (presentCredentialFields.length === 0 && attachments.length === 0 && hostFiles === undefined)
      return {};
    const ciphertextsByDigest: SecretsPayload = {};
    const addToPayload = (bytes: Uint8Array): string => {
      const digest = hash('sha256', bytes, 'hex');
      ciphertextsByDigest[digest] = Buffer.from(bytes).toString('base64');
      return digest;
    };
    const secretsMetadata: StoredSecrets = {
      attachments: attachments.map(({ name, size, encrypted }) => ({
        name,
        size,
        sha256: addToPayload(encrypted),
      })),
      ...(hostFiles !== undefined && { hostFiles: { sha256: addToPayload(Buffer.from(hostFiles)) } }),
    };
    if (presentCredentialFields.length > 0) {
      const { epoch } = this.#ring;
      const encryptionParams = this.#buildEncryptionParams(
        definition,
        epoch,
        readCredentialsKeyFile(this.#keyFile)[0],
      );
      const credentialsCiphertextDigest = addToPayload(
        encryptEtcdCredentials(encryptionParams, Buffer.from(JSON.stringify(credentials))),
      );
      const certificateExpiresAt =
        credentials.cert && new X509Certificate(credentials.cert).validToDate.toISOString();
      secretsMetadata.credentials = {
        fields: presentCredentialFields,
        epoch,
        sha256: credentialsCiphertextDigest,
        certificateExpiresAt,
      };
    }
    return { storedSecrets: secretsMetadata, payload: ciphertextsByDigest };
  }

  /** @throws PlatformError `credentials.unreadable`; KlosetStoreError `key.needs-writer`, `key.epoch` */
  decryptCredentials(definition: ClusterDefinition, payload: SecretsPayload): Credentials {
    const credentialsMetadata = definition.storedSecrets?.credentials;
    if (credentialsMetadata === undefined) return {};
    const ciphertext = readVerifiedCiphertext(definition, payload, credentialsMetadata.sha256);
    // Credentials that were stored before the key file was configured have no extra secret.
    for (const extraSecret of [...readCredentialsKeyFile(this.#keyFile), undefined]) {
      try {
        const plaintext = decryptEtcdCredentials(
          this.#buildEncryptionParams(definition, credentialsMetadata.epoch, extraSecret),
          ciphertext,
        );
        return JSON.parse(Buffer.from(plaintext).toString()) as Credentials;
      } catch (error) {
        if (!(error instanceof KlosetStoreError) || error.code !== 'seal.does-not-open') throw error;
      }
    }
    throw unreadableCredentialsError(
      definition,
      'cannot be decrypted with the keys of this service',
      `Give the API, the snapshot workers and the followers the same definitions.credentialsKeyFile, or ${hasTunnel(definition) ? RESTART_JOIN_JOB : 'enter all credentials again'}.`,
    );
  }

  /** @throws PlatformError `credentials.unreadable` */
  extractAttachments(definition: ClusterDefinition, payload: SecretsPayload): EncryptedAttachment[] {
    return (definition.storedSecrets?.attachments ?? []).map(({ name, size, sha256 }) => ({
      name,
      size,
      encrypted: readVerifiedCiphertext(definition, payload, sha256),
    }));
  }

  #buildEncryptionParams(
    definition: ClusterDefinition,
    epoch: number,
    extraSecret: string | undefined,
  ): Parameters<typeof encryptEtcdCredentials>[0] {
    const destinationHash = hash('sha256', serializeCredentialDestination(definition), 'hex');
    return {
      ring: this.#ring,
      cluster: this.#ring.getClusterId(definition.name),
      epoch,
      boundTo: destinationHash,
      extraSecret,
    };
  }
}

/** The join job has encrypted each host file for the store's owner. @throws PlatformError `credentials.unreadable` */
export function extractHostFiles(definition: ClusterDefinition, payload: SecretsPayload): string | undefined {
  const hostFiles = definition.storedSecrets?.hostFiles;
  return hostFiles && readVerifiedCiphertext(definition, payload, hostFiles.sha256).toString();
}

/**
 * Reads the credentials key file, which has one secret per line. The first secret is used to encrypt, and any of them
 * can decrypt.
 */
export function readCredentialsKeyFile(keyFile: string | undefined): string[] {
  if (keyFile === undefined) return [];
  const secretLines = readSecretSync(keyFile, 'definitions.credentialsKeyFile').match(/\S.*\S|\S/g) ?? [];
  if (secretLines.length > 0 && secretLines.every((line) => line.length >= 32)) return secretLines;
  throw new PlatformError(
    'secret.unreadable',
    'Each line of definitions.credentialsKeyFile must be a secret of at least 32 characters.',
    { advice: 'Create one with `openssl rand -base64 32`.' },
  );
}

/**
 * Returns one ciphertext from the payload after checking its SHA-256. The definition's signature covers these digests,
 * but not the payload itself.
 */
function readVerifiedCiphertext(
  definition: ClusterDefinition,
  payload: SecretsPayload,
  sha256: string,
): Buffer {
  const ciphertext = Buffer.from(payload[sha256] ?? '', 'base64');
  if (hash('sha256', ciphertext, 'hex') === sha256) return ciphertext;
  throw unreadableCredentialsError(
    definition,
    'do not match its signed definition',
    'Enter all credentials and attachments again.',
  );
}

function unreadableCredentialsError(
  { name }: ClusterDefinition,
  reason: string,
  advice: string,
): PlatformError {
  return new PlatformError(
    'credentials.unreadable',
    `The stored credentials of the cluster ${JSON.stringify(name)} ${reason}.`,
    { advice, retryable: true, context: { cluster: name, retryAfterMs: RETRY_AFTER_MS } },
  );
}

function sumNumbers(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
