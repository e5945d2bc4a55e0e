import { hash } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';
import { KEY_BYTES } from '../crypto/object-context.ts';
import { X_WING } from '../crypto/x-wing.ts';
import {
  type Credential,
  type CredentialScope,
  type MaintenanceCredential,
  type WriterCredential,
} from './credential.ts';
import { toBase64url, requireEpochsInOrder, requireSupportedKeyFormat } from './master-bundle.ts';
import { type KeyRole } from './key-ring.ts';
import { readSecretFileAndCachePipe, readSecretFile, writeSecretFile } from './secret-file.ts';
import { type Fields, parseJsonToFieldReader, unreadableKeyError } from './json-fields.ts';

const FORMAT = 1;
const LENGTH_BYTES = 4;
const CHECKSUM_BYTES = 8;
const KEY_LINE = /^ETCD-KLOSET-(WRITER|KEEPER)-KEY-([0-9]{1,9}):([A-Za-z0-9_-]*)$/;

const ROLE_ABILITIES = {
  writer: 'It backs up, deduplicates and lists. It cannot decrypt a backup or delete one.',
  keeper: 'It lists, checks, forgets and prunes. It cannot decrypt a backup or make one.',
} as const;

/**
 * The text of a credential file: comments after `#`, and one line
 * `ETCD-KLOSET-WRITER-KEY-1:` or `ETCD-KLOSET-KEEPER-KEY-1:` followed by base64url without padding of
 *
 * | bytes | what |
 * |---|---|
 * | 4 | n, big-endian |
 * | n | JSON |
 * | 8 | the first bytes of the SHA-256 of the JSON |
 */
export function encodeCredential(credential: Credential): string {
  const json = Buffer.from(JSON.stringify(toJsonDocument(credential)), 'utf8');
  const lengthField = Buffer.alloc(LENGTH_BYTES);
  lengthField.writeUInt32BE(json.length);
  const payload = Buffer.concat([lengthField, json, computeChecksum(json)]).toString('base64url');
  const issueDateSuffix = credential.issued === undefined ? '' : `, made ${credential.issued}`;
  return [
    `# etcd-kloset ${credential.role} key of store ${credential.store}, ${describeScope(credential)}, key epoch ${credential.current}${issueDateSuffix}.`,
    `# ${ROLE_ABILITIES[credential.role]} Keep it secret.`,
    `ETCD-KLOSET-${credential.role.toUpperCase()}-KEY-${FORMAT}:${payload}`,
    '',
  ].join('\n');
}

/**
 * @param name the file name, for error messages
 * @throws `key.unreadable`, `key.wrong-kind`, `key.newer-format`
 */
export function parseCredential(text: string, name: string): Credential {
  const nonCommentLines = text
    .split(/\r\n?|\n/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
  const [keyLine, ...extraLines] = nonCommentLines;
  if (keyLine === undefined) throw unreadableKeyError(`The key file ${name}`, 'it contains no key');
  if (!keyLine.startsWith('ETCD-KLOSET-')) throw wrongKindError(name, keyLine);
  if (extraLines.length > 0) {
    throw unreadableKeyError(`The key file ${name}`, 'it has more than one line that is not a comment');
  }
  const match = KEY_LINE.exec(keyLine);
  if (match === null) {
    throw unreadableKeyError(`The key file ${name}`, 'the key is truncated or contains invalid characters');
  }
  const [, roleTag, formatVersionText, payload] = match;
  requireSupportedKeyFormat(Number(formatVersionText), `The key file ${name}`);
  const labelForErrors = `The ${roleTag === 'WRITER' ? 'writer' : 'maintenance'} key in ${name}`;
  const fieldReader = parseJsonToFieldReader(
    verifyAndExtractJson(Buffer.from(payload!, 'base64url'), labelForErrors),
    labelForErrors,
  );
  const credential =
    roleTag === 'WRITER' ? parseWriterCredential(fieldReader) : parseMaintenanceCredential(fieldReader);
  requireEpochsInOrder(credential, labelForErrors);
  return credential;
}

/**
 * Detects the role of a key file. Any unrecognized file counts as an owner's, and fails later when it is
 * read.
 */
export async function detectKeyFileRole(file: string): Promise<KeyRole> {
  const text = await readSecretFileAndCachePipe(file, 'key file');
  const roleTag = /^\s*ETCD-KLOSET-(WRITER|KEEPER)-KEY-/m.exec(text)?.[1];
  return roleTag === undefined ? 'owner' : roleTag === 'WRITER' ? 'writer' : 'keeper';
}

/** Writes a credential to a new file, mode 0600. @throws `key.file-exists`, `key.file-failed` */
export async function writeCredentialFile(file: string, credential: Credential): Promise<void> {
  await writeSecretFile(file, encodeCredential(credential));
}

/** @throws `key.file-failed`, and what {@link parseCredential} throws */
export async function readCredentialFile(
  file: string,
): Promise<{ credential: Credential; warnings: readonly string[] }> {
  const { text, warnings } = await readSecretFile(file, 'key file');
  return { credential: parseCredential(text, file), warnings };
}

function verifyAndExtractJson(payload: Buffer, labelForErrors: string): Uint8Array {
  const jsonLength = payload.length < LENGTH_BYTES ? Infinity : payload.readUInt32BE(0);
  const jsonEndOffset = LENGTH_BYTES + jsonLength;
  if (payload.length < jsonEndOffset + CHECKSUM_BYTES)
    throw unreadableKeyError(labelForErrors, 'it is truncated');
  if (payload.length > jsonEndOffset + CHECKSUM_BYTES)
    throw unreadableKeyError(labelForErrors, 'it has trailing data');
  const json = payload.subarray(LENGTH_BYTES, jsonEndOffset);
  if (!computeChecksum(json).equals(payload.subarray(jsonEndOffset))) {
    throw unreadableKeyError(labelForErrors, 'it was altered: its checksum does not match');
  }
  return json;
}

function computeChecksum(json: Uint8Array): Buffer {
  return hash('sha256', json, 'buffer').subarray(0, CHECKSUM_BYTES);
}

function toJsonDocument(credential: Credential): object {
  const { store, current: currentEpoch, issued: issuedAt, announcingPublicKey, reach } = credential;
  const scopeField =
    reach.to === 'store'
      ? { nameKey: toBase64url(reach.nameKey) }
      : { cluster: { id: reach.id, name: reach.name } };
  const announcingKeyField = announcingPublicKey && { announcingPublicKey: toBase64url(announcingPublicKey) };
  if (credential.role === 'keeper') {
    return {
      store,
      issued: issuedAt,
      ...scopeField,
      ...announcingKeyField,
      current: currentEpoch,
      epochs: credential.epochs.map((keys) => ({
        epoch: keys.epoch,
        created: keys.created,
        metadataKey: toBase64url(keys.metadataKey),
        keeperKey: toBase64url(keys.keeperKey),
        ownerPublicKey: keys.ownerPublicKey && toBase64url(keys.ownerPublicKey),
      })),
    };
  }
  return {
    store,
    issued: issuedAt,
    ...scopeField,
    ...announcingKeyField,
    current: currentEpoch,
    epochs: credential.epochs.map((keys) => ({
      epoch: keys.epoch,
      created: keys.created,
      dataPublicKey: toBase64url(keys.dataPublicKey),
      metadataKey: toBase64url(keys.metadataKey),
      idKey: toBase64url(keys.idKey),
      keeperPublicKey: toBase64url(keys.keeperPublicKey),
      ownerPublicKey: keys.ownerPublicKey && toBase64url(keys.ownerPublicKey),
    })),
  };
}

/** Parses the optional fields that credentials from earlier releases lack. */
function parseOptionalFields(fieldReader: Fields): Pick<Credential, 'issued' | 'announcingPublicKey'> {
  return {
    ...(fieldReader.has('issued') && { issued: fieldReader.readString('issued') }),
    ...(fieldReader.has('announcingPublicKey') && {
      announcingPublicKey: fieldReader.readBytes('announcingPublicKey', KEY_BYTES),
    }),
  };
}

function parseScope(fieldReader: Fields): CredentialScope {
  if (!fieldReader.has('cluster'))
    return { to: 'store', nameKey: fieldReader.readBytes('nameKey', KEY_BYTES) };
  const cluster = fieldReader.readObject('cluster');
  return { to: 'cluster', id: cluster.readHexId('id'), name: cluster.readString('name') };
}

function parseWriterCredential(fieldReader: Fields): WriterCredential {
  return {
    role: 'writer',
    store: fieldReader.readHexId('store'),
    ...parseOptionalFields(fieldReader),
    reach: parseScope(fieldReader),
    current: fieldReader.readPositiveInteger('current'),
    epochs: fieldReader.readObjectList('epochs').map((keys) => ({
      epoch: keys.readPositiveInteger('epoch'),
      created: keys.readString('created'),
      dataPublicKey: keys.readBytes('dataPublicKey', X_WING.publicKeyBytes),
      metadataKey: keys.readBytes('metadataKey', KEY_BYTES),
      idKey: keys.readBytes('idKey', KEY_BYTES),
      keeperPublicKey: keys.readBytes('keeperPublicKey', KEY_BYTES),
      ...(keys.has('ownerPublicKey') && { ownerPublicKey: keys.readBytes('ownerPublicKey', KEY_BYTES) }),
    })),
  };
}

function parseMaintenanceCredential(fieldReader: Fields): MaintenanceCredential {
  return {
    role: 'keeper',
    store: fieldReader.readHexId('store'),
    ...parseOptionalFields(fieldReader),
    reach: parseScope(fieldReader),
    current: fieldReader.readPositiveInteger('current'),
    epochs: fieldReader.readObjectList('epochs').map((keys) => ({
      epoch: keys.readPositiveInteger('epoch'),
      created: keys.readString('created'),
      metadataKey: keys.readBytes('metadataKey', KEY_BYTES),
      keeperKey: keys.readBytes('keeperKey', KEY_BYTES),
      ...(keys.has('ownerPublicKey') && { ownerPublicKey: keys.readBytes('ownerPublicKey', KEY_BYTES) }),
    })),
  };
}

function describeScope(credential: Credential): string {
  return credential.reach.to === 'cluster'
    ? `cluster ${JSON.stringify(credential.reach.name)} only`
    : 'all clusters';
}

function wrongKindError(name: string, line: string): KlosetStoreError {
  const isIdentity = line.startsWith('AGE-SECRET-KEY-');
  return new KlosetStoreError(
    'key.wrong-kind',
    isIdentity
      ? `${name} is an owner's age identity file, but a writer or maintenance key is needed here.`
      : `${name} is not an etcd-kloset writer or maintenance key.`,
    { advice: 'An owner can create one with `etcd-kloset keys writer` or `keys maintenance`.' },
  );
}
