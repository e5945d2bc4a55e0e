import { type KeyObject } from 'node:crypto';
import {
  clusterById,
  clusterByName,
  listClusterIds,
  KlosetStoreError,
  type KeyRing,
  readClusterDefinition,
  type Store,
  type StoredDefinition,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import * as z from 'zod';
import {
  verifyAndReadDefinition,
  readSecretsPayload,
  signExistingDefinition,
  readSignedVersion,
} from './definition-envelope.ts';

export { generateDefinitionKeyPair, parseSigningKey } from './definition-signing-keys.ts';
export { buildSignedEnvelope } from './definition-envelope.ts';

/** The fields that an administrator reviews before signing: which credentials are sent where, and which join jobs are trusted. */
const reviewedFieldsSchema = z.object({
  store: z.string().optional(),
  endpoints: z.array(z.string()),
  tls: z
    .object({
      caFile: z.string().optional(),
      certFile: z.string().optional(),
      keyFile: z.string().optional(),
      insecureSkipVerify: z.boolean().optional(),
    })
    .optional(),
  auth: z.object({ user: z.string(), passwordFile: z.string().optional() }).optional(),
  join: z
    .object({
      id: z.string(),
      hosts: z.array(z.object({ endpoint: z.string(), key: z.string() })).optional(),
    })
    .optional(),
  storedSecrets: z.object({ credentials: z.object({ fields: z.array(z.string()) }).optional() }).optional(),
});

/** A definition with a valid store-key MAC but without the API's signature. */
export interface UnsignedDefinition {
  readonly name: string;
  readonly number: number;
  /** RFC 3339. */
  readonly created: string;
  readonly reach: z.infer<typeof reviewedFieldsSchema>;
  readonly rawEnvelope: unknown;
}

/** The unsigned definitions in a store, sorted by name. @param keys the trusted public keys */
export async function listUnsignedDefinitions(
  store: Store,
  ring: KeyRing,
  keys: readonly KeyObject[],
): Promise<UnsignedDefinition[]> {
  const clusterIds = ring.clusterOnly === undefined ? await listClusterIds(store) : [ring.clusterOnly.id];
  const unsignedDefinitions: UnsignedDefinition[] = [];
  for (const id of clusterIds) {
    const storedDefinition = await readClusterDefinition(clusterById(store, ring, id));
    const unsignedDefinition =
      storedDefinition === undefined ? undefined : toUnsignedDefinition(storedDefinition, ring, keys);
    if (unsignedDefinition !== undefined) unsignedDefinitions.push(unsignedDefinition);
  }
  return unsignedDefinitions.sort((a, b) => (a.name < b.name ? -1 : 1));
}

function toUnsignedDefinition(
  { name, number: versionNumber, created, definition: rawEnvelope }: StoredDefinition,
  ring: KeyRing,
  keys: readonly KeyObject[],
): UnsignedDefinition | undefined {
  if (rawEnvelope === undefined || readSignedVersion(ring, name, rawEnvelope, keys) !== undefined)
    return undefined;
  try {
    const { data: reviewedFields } = reviewedFieldsSchema.safeParse(
      verifyAndReadDefinition(ring, name, rawEnvelope),
    );
    return reviewedFields === undefined
      ? undefined
      : { name, number: versionNumber, created, reach: reviewedFields, rawEnvelope };
  } catch (error) {
    // Skip a definition that needs a newer key epoch, because only a holder of that key can sign it.
    if (!(error instanceof KlosetStoreError)) throw error;
    return undefined;
  }
}

/**
 * Writes exactly the reviewed definition again, signed, under the next number.
 *
 * @returns the new number
 * @throws KlosetStoreError `store.conflict` if the definition has changed since
 */
export async function signAndStoreDefinition(
  store: Store,
  ring: KeyRing,
  { name, number: versionNumber, rawEnvelope }: UnsignedDefinition,
  key: KeyObject,
  now: Date,
): Promise<number> {
  return writeClusterDefinition(
    clusterByName(store, ring, name),
    name,
    (next) => ({
      ...signExistingDefinition(ring, name, rawEnvelope, { key, number: next }),
      payload: readSecretsPayload(rawEnvelope),
    }),
    now,
    versionNumber,
  );
}
