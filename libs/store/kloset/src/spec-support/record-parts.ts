import { hash } from 'node:crypto';
import { encodeHeader, FORMAT_VERSION } from '../objects/header.ts';
import { compressWithSizePrefix } from '../objects/metadata-object.ts';
import { encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { appendChecksumTrailer } from '../crypto/digests.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';

/** The parts of a record before encryption. */
export interface PlainParts {
  readonly summary: Uint8Array;
  readonly map: Uint8Array;
  readonly list: Uint8Array;
}

/**
 * Builds a record like `encryptRecord`, but from arbitrary bytes.
 * @param id the snapshot id
 */
export function encryptRecordParts(
  { ring, id: cluster }: Pick<Cluster, 'ring' | 'id'>,
  id: string,
  { summary, map, list }: PlainParts,
): Uint8Array[] {
  const { store, epoch } = ring;
  const encrypt = (kind: string, partId: string, plain: Uint8Array): Uint8Array =>
    encryptMetadata(
      {
        key: ring.metadataKey(cluster, epoch),
        context: { format: FORMAT_VERSION, store, cluster, kind, id: partId, epoch },
      },
      compressWithSizePrefix([plain]),
    );
  const encrypted = [
    encrypt('snapshot-summary', id, summary),
    encrypt('snapshot-map', `${id}/${hash('sha256', list, 'hex')}`, map),
    list,
  ];
  const head = Buffer.alloc(21);
  head.set(encodeHeader('KLS', epoch));
  encrypted.forEach((bytes, i) => head.writeUInt32LE(bytes.length, 9 + i * 4));
  return appendChecksumTrailer([head, ...encrypted]);
}
