import { decodeText } from '@etcd-kloset/errors';
import { type AttachmentFile } from './validate-attachments.ts';

/** @returns undefined if an encrypted file may be the EncryptionConfiguration */
export async function includesEncryptionConfig(
  files: readonly AttachmentFile[],
): Promise<boolean | undefined> {
  // Only a cluster with encrypted values needs the YAML parser.
  const { findEncryptionConfigs } = await import('@etcd-kloset/kubernetes/encryption-config');
  const plainFiles = files.filter(({ encrypted }) => encrypted !== true);
  if (plainFiles.some(({ bytes }) => findEncryptionConfigs(decodeText(bytes)).length > 0)) return true;
  return plainFiles.length === files.length ? false : undefined;
}
