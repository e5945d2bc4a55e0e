import { type KeyObject, sign, verify } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  type Cluster,
  isSameMac,
  type KeyRing,
  computeMac,
  readClusterDefinition,
} from '@etcd-kloset/kloset';
import * as z from 'zod';
import { type Labels } from '../auth/authorize.ts';
import { labelsSchema } from '../config/definition-schema.ts';
import { isCanonicalRelativePath } from '../config/file-paths.ts';
import { type Author } from './registry-types.ts';
import { type DefinitionKeys } from './definition-signing-keys.ts';
import { type RegistryEntry } from './registry-cache.ts';

/**
 * The format of a definition in the store and in Redis: its JSON text, and the MACs and signature that authenticate its author.
 *
 * A definition decides where a password is sent, and both a single-cluster key and any Redis client can write
 * one. The services therefore require a MAC from a store-wide key, unless they only have a single-cluster key
 * themselves. Writer and maintenance keys are store-wide too, so if the API has a signing key, only its
 * signature counts.
 */
const envelopeSchema = z.object({
  v: z.literal(1),
  epoch: z.number().int().positive(),
  text: z.string(),
  store: z.string().optional(),
  cluster: z.string(),
  /**
   * The subfolder of `secrets.folder` to which the definition's files are limited. Older releases ignore it.
   */
  secretsFolder: z.string().refine(isCanonicalRelativePath).optional(),
  /** The API's signature and the version number that it covers. Older releases ignore it. */
  api: z.object({ number: z.number().int().positive(), signature: z.string() }).optional(),
});

/**
 * Releases 0.3 and 0.4 stored some definitions in `full`, with a fallback for release 0.2 in the outer envelope.
 */
const storedSchema = envelopeSchema.extend({ full: envelopeSchema.optional() });

/**
 * Encrypted credentials and attachments in Base64, by their SHA-256. The payload is stored beside the envelope, in the
 * store only. It is not cached in Redis, because every service often lists all definitions from Redis and does not need
 * the payload to do so.
 */
const payloadSchema = z.object({ payload: z.record(z.string(), z.string()) });
export type SecretsPayload = z.infer<typeof payloadSchema>['payload'];

export function readSecretsPayload(rawEnvelope: unknown): SecretsPayload {
  return payloadSchema.safeParse(rawEnvelope).data?.payload ?? {};
}

export function withoutSecretsPayload(rawEnvelope: unknown): unknown {
  if (typeof rawEnvelope !== 'object' || rawEnvelope === null || !('payload' in rawEnvelope))
    return rawEnvelope;
  const { payload: _, ...envelope } = rawEnvelope;
  return envelope;
}

type Envelope = z.infer<typeof envelopeSchema>;
export type DefinitionEnvelope = z.infer<typeof storedSchema>;

function readEnvelope(rawEnvelope: unknown): Envelope | undefined {
  const { data: storedEnvelope } = storedSchema.safeParse(rawEnvelope);
  return storedEnvelope?.full ?? storedEnvelope;
}

/** The API's signing key, and the version number that the definition will have in the store. */
interface Signing {
  readonly key: KeyObject;
  readonly number: number;
}

export function buildSignedEnvelope(
  ring: KeyRing,
  clusterName: string,
  definition: unknown,
  { secretsFolder }: Pick<Author, 'secretsFolder'> = {},
  signing?: Signing,
): DefinitionEnvelope {
  return buildEnvelope(ring, clusterName, JSON.stringify(definition), secretsFolder, signing);
}

/** Re-signs an existing definition with the API's key. @throws TypeError if it is not a definition */
export function signExistingDefinition(
  ring: KeyRing,
  clusterName: string,
  rawEnvelope: unknown,
  signing: Signing,
): DefinitionEnvelope {
  const envelope = readEnvelope(rawEnvelope);
  if (envelope === undefined) throw new TypeError('this is no definition');
  return buildEnvelope(ring, clusterName, envelope.text, envelope.secretsFolder, signing);
}

function buildEnvelope(
  ring: KeyRing,
  clusterName: string,
  definitionJson: string,
  secretsFolder: string | undefined,
  signing: Signing | undefined,
): Envelope {
  const { epoch } = ring;
  return {
    v: 1,
    epoch,
    text: definitionJson,
    ...(ring.clusterOnly === undefined
      ? { store: computeDefinitionMac(ring, undefined, epoch, clusterName, definitionJson) }
      : {}),
    cluster: computeDefinitionMac(ring, ring.getClusterId(clusterName), epoch, clusterName, definitionJson),
    ...(secretsFolder === undefined ? {} : { secretsFolder }),
    ...(signing === undefined
      ? {}
      : { api: signAsApi(ring, clusterName, definitionJson, secretsFolder, signing) }),
  };
}

function signAsApi(
  { store }: KeyRing,
  clusterName: string,
  definitionJson: string,
  secretsFolder: string | undefined,
  { key, number: versionNumber }: Signing,
): DefinitionEnvelope['api'] {
  return {
    number: versionNumber,
    signature: signFields(
      { store, name: clusterName, number: versionNumber, text: definitionJson, secretsFolder },
      key,
    ),
  };
}

/**
 * Verifies a definition's MAC and returns its contents.
 *
 * @returns undefined if the MAC or the format is invalid
 * @throws KlosetStoreError `key.epoch` if it needs a newer key; `key.wrong-cluster`
 */
export function verifyAndReadDefinition(ring: KeyRing, clusterName: string, rawEnvelope: unknown): unknown {
  const envelope = readEnvelope(rawEnvelope);
  if (envelope === undefined) return undefined;
  const { epoch, text: definitionJson } = envelope;
  const isStoreWideKey = ring.clusterOnly === undefined;
  const givenMac = isStoreWideKey ? envelope.store : envelope.cluster;
  const expectedMac = computeDefinitionMac(
    ring,
    isStoreWideKey ? undefined : ring.getClusterId(clusterName),
    epoch,
    clusterName,
    definitionJson,
  );
  if (givenMac === undefined || !isSameMac(givenMac, expectedMac)) return undefined;
  return tryParseJson(definitionJson);
}

/** The version number that the API signed, or undefined if none of these keys verifies the signature. */
export function readSignedVersion(
  { store }: Pick<KeyRing, 'store'>,
  clusterName: string,
  rawEnvelope: unknown,
  keys: readonly KeyObject[],
): number | undefined {
  const envelope = readEnvelope(rawEnvelope);
  if (envelope?.api === undefined) return undefined;
  const { api: apiSignatureInfo, text: definitionJson, secretsFolder } = envelope;
  const signedFields = {
    store,
    name: clusterName,
    number: apiSignatureInfo.number,
    text: definitionJson,
    secretsFolder,
  };
  return hasValidSignature(signedFields, apiSignatureInfo.signature, keys)
    ? apiSignatureInfo.number
    : undefined;
}

/** The contents of a definition, without any verification. */
export function readUnverifiedDefinition(rawEnvelope: unknown): unknown {
  const envelope = readEnvelope(rawEnvelope);
  return envelope === undefined ? undefined : tryParseJson(envelope.text);
}

/** The cluster labels in a definition, read without verifying the definition. */
export function readUnverifiedLabels(rawEnvelope: unknown): Labels | undefined {
  return z.object({ labels: labelsSchema }).safeParse(readUnverifiedDefinition(rawEnvelope)).data?.labels;
}

/** The key epoch of the definition's MACs. */
export function readDefinitionEpoch(rawEnvelope: unknown): number | undefined {
  return readEnvelope(rawEnvelope)?.epoch;
}

/** The secrets folder of the definition's author. */
export function readSecretsFolder(rawEnvelope: unknown): string | undefined {
  return readEnvelope(rawEnvelope)?.secretsFolder;
}

function tryParseJson(definitionJson: string): unknown {
  try {
    return JSON.parse(definitionJson);
  } catch {
    return undefined;
  }
}

/**
 * The MAC of a definition. Every key role can compute one, but a single-cluster key cannot compute the
 * store-wide MAC.
 */
function computeDefinitionMac(
  ring: KeyRing,
  clusterId: string | undefined,
  epoch: number,
  clusterName: string,
  definitionJson: string,
): string {
  return computeMac({ ring, cluster: clusterId, epoch, purpose: 'etcd-kloset definition v1' }, [
    clusterName,
    definitionJson,
  ]);
}

/** The fields that the API signs. */
interface SignedFields {
  /** The store's id. */
  readonly store: string;
  readonly name: string;
  /** The version number in the store, so that an older definition cannot be replayed as a newer one. */
  readonly number: number;
  readonly text: string;
  readonly secretsFolder: string | undefined;
}

function signFields(signedFields: SignedFields, key: KeyObject): string {
  return sign(null, toSignedBytes(signedFields), key).toString('base64url');
}

function hasValidSignature(
  signedFields: SignedFields,
  signature: string,
  publicKeys: readonly KeyObject[],
): boolean {
  const signedBytes = toSignedBytes(signedFields);
  const signatureBytes = Buffer.from(signature, 'base64url');
  return publicKeys.some((key) => verify(null, signedBytes, key, signatureBytes));
}

function toSignedBytes({
  store,
  name: clusterName,
  number: versionNumber,
  text: definitionJson,
  secretsFolder,
}: SignedFields): Buffer {
  const signedFields = [
    'etcd-kloset definition v1',
    store,
    clusterName,
    versionNumber,
    definitionJson,
    secretsFolder ?? null,
  ];
  return Buffer.from(JSON.stringify(signedFields));
}

/**
 * Whether a backup of release 0.7 or earlier wrote this definition again to replace a corrupt version, which explains why its version number is
 * higher than the signed one. In a replay attack, by contrast, a removal or another signed definition lies between the
 * two version numbers.
 */
export async function isRewrittenByBackup(
  cluster: Cluster,
  { version, sealed: rawEnvelope }: Pick<RegistryEntry, 'version' | 'sealed'>,
  signedVersion: number,
  { known: trustedPublicKeys }: Pick<DefinitionKeys, 'known'>,
): Promise<boolean> {
  if (signedVersion > version) return false;
  let searchBelowVersion = version;
  for (;;) {
    const previousDefinition = await readClusterDefinition(cluster, searchBelowVersion);
    if (previousDefinition === undefined || previousDefinition.number <= signedVersion) return true;
    if (previousDefinition.removed) return false;
    const { name: clusterName, number: versionNumber, definition: previousRawEnvelope } = previousDefinition;
    const isSignedByApi =
      readSignedVersion(cluster.ring, clusterName, previousRawEnvelope, trustedPublicKeys) !== undefined;
    if (
      isSignedByApi &&
      !isDeepStrictEqual(withoutSecretsPayload(previousRawEnvelope), withoutSecretsPayload(rawEnvelope))
    )
      return false;
    searchBelowVersion = versionNumber;
  }
}
