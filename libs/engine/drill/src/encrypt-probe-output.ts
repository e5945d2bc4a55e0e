/*
 * A probe's output may contain secrets of the cluster, and every key that can list a store can read its reports. The output is
 * therefore encrypted like backed-up data, so that only the owner key can decrypt it.
 */
import { type Cluster, openChunk, encryptChunk } from '@etcd-kloset/kloset';

/** @returns Base64, for the `output` field of a report */
export function encryptProbeOutput({ ring, id: cluster }: Cluster, output: string): string {
  const { store, epoch } = ring;
  const sections = { index: new Uint8Array(0), values: Buffer.from(output) };
  return Buffer.concat(
    encryptChunk(ring.dataPublicKey(epoch), { store, cluster, epoch }, 'blocks', sections),
  ).toString('base64');
}

/** @throws KlosetStoreError `key.needs-owner`, `object.malformed`, `seal.does-not-open` */
export function decryptProbeOutput({ ring, id: cluster }: Cluster, encrypted: string): string {
  const getPrivateKey = (epoch: number): Uint8Array => ring.dataPrivateKey(epoch);
  const chunk = openChunk(
    Buffer.from(encrypted, 'base64'),
    getPrivateKey,
    { store: ring.store, cluster },
    'the output of a drill',
  );
  return Buffer.from(chunk.decryptValues()).toString();
}
