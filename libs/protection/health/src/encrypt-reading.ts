/* Encrypts and authenticates a reading with its cluster's key, so that it can be kept in Redis or on a host's disk. */
import { deserialize, serialize } from 'node:v8';
import { isKlosetError } from '@etcd-kloset/errors';
import { type Cluster, decryptMetadataObject, encryptMetadataObject } from '@etcd-kloset/kloset';
import manifest from '../package.json' with { type: 'json' };
import { type ClusterReading } from './update-reading.ts';

/** Increase this number when the fields of a reading change. */
const READING_VERSION = 4;

/** Another release may have other fields, so it cannot decrypt these readings. */
const KIND = {
  magic: 'KLN',
  kind: 'monitoring',
  id: `reading ${READING_VERSION} ${manifest.version} ${process.versions.v8}`,
} as const;

export function encryptReading({ ring, id }: Cluster, reading: ClusterReading): Buffer {
  return Buffer.concat(encryptMetadataObject(ring, id, KIND, [serialize(reading)]));
}

/** @returns undefined if the reading is corrupt, or if another release or key has written it */
export function decryptReading({ ring, id }: Cluster, bytes: Buffer): ClusterReading | undefined {
  try {
    return deserialize(decryptMetadataObject(ring, id, KIND, bytes, 'the reading')) as ClusterReading;
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return undefined;
  }
}
