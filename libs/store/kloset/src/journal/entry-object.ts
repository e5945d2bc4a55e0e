/* The stored form of a journal entry. See "Journal" in docs/reference/store-format.md. */
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { decryptMetadata, encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { SIGNATURE_BYTES, signInContext, verifySignature } from '../crypto/signature.ts';
import { parseJsonWithSchema } from '../format/parse-json.ts';
import { type KeyRole } from '../keys/key-ring.ts';
import { decodeHeader, encodeHeader, FORMAT_VERSION, HEADER_BYTES } from '../objects/header.ts';
import { compressWithSizePrefix, decompressWithSizePrefix } from '../objects/metadata-object.ts';

const contentSchema = z.object({
  signer: z.enum(['writer', 'keeper', 'owner']),
  actor: z.string(),
  cluster: z.string().optional(),
  body: z.unknown(),
  follows: z.array(z.string()).optional(),
});

interface EntryContent {
  readonly epoch: number;
  readonly signer: KeyRole;
  readonly actor: string;
  readonly cluster?: string | undefined;
  readonly body?: unknown;
  /** The entries that existed before this one, although their names sort later. */
  readonly follows?: readonly string[] | undefined;
}

/** Encrypts an entry, and signs it with every signing key that the key ring has. */
export function encodeEntry(
  cluster: Cluster,
  timeAndType: string,
  content: Omit<EntryContent, 'epoch' | 'signer'>,
): Buffer {
  const { ring } = cluster;
  const context = buildContext(cluster, timeAndType, ring.epoch);
  const json = Buffer.from(JSON.stringify({ signer: ring.role, ...content }));
  const signed = Buffer.concat([
    encodeHeader('KLE', ring.epoch),
    encryptMetadata(
      { key: ring.metadataKey(cluster.id, ring.epoch), context },
      compressWithSizePrefix([json]),
    ),
  ]);
  const unsigned = new Uint8Array(SIGNATURE_BYTES);
  return Buffer.concat([
    signed,
    ring.role === 'writer'
      ? unsigned
      : signInContext(ring.maintenancePrivateKey(ring.epoch), context, signed),
    ring.role === 'owner' ? signInContext(ring.ownerPrivateKey(ring.epoch), context, signed) : unsigned,
  ]);
}

/**
 * Decrypts an entry and verifies the role that it claims. A credential from release 0.3 or earlier may lack the owner's
 * public key of the entry's epoch. It can then verify only the maintenance signature, and reports that role.
 *
 * @throws `object.malformed`, `store.newer-format`, `seal.does-not-open`, `seal.not-the-keeper`, `key.epoch`
 */
export function decodeEntry(
  cluster: Cluster,
  timeAndType: string,
  bytes: Buffer,
  name: string,
): EntryContent {
  const { ring } = cluster;
  const signed = bytes.subarray(0, -2 * SIGNATURE_BYTES);
  const epoch = decodeHeader('KLE', signed, name);
  const context = buildContext(cluster, timeAndType, epoch);
  const packed = decryptMetadata(
    { key: ring.metadataKey(cluster.id, epoch), context },
    signed.subarray(HEADER_BYTES),
  );
  const content = {
    ...parseJsonWithSchema(contentSchema, decompressWithSizePrefix(packed, name), name),
    epoch,
  };
  if (content.signer === 'writer') return content;
  verifySignature(
    ring.maintenancePublicKey(epoch),
    context,
    signed,
    bytes.subarray(signed.length, -SIGNATURE_BYTES),
  );
  const ownerPublicKey = ring.ownerPublicKey(epoch);
  if (content.signer === 'keeper' || ownerPublicKey === undefined) return { ...content, signer: 'keeper' };
  verifySignature(ownerPublicKey, context, signed, bytes.subarray(-SIGNATURE_BYTES));
  return content;
}

function buildContext({ ring, id }: Cluster, timeAndType: string, epoch: number): ObjectContext {
  return { format: FORMAT_VERSION, store: ring.store, cluster: id, kind: 'journal', id: timeAndType, epoch };
}
