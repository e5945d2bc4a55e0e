import { gzipSync } from 'node:zlib';
import { writeTar } from '@etcd-kloset/snapshot-io';
import { type AttachedFile } from './read-attachments.ts';

const FOLDER = 'etc/kubernetes/';

/**
 * Builds static_kuberesources_TIME.tar.gz, which OpenShift's cluster-restore.sh expects next to the snapshot.
 * It contains the files of the OpenShift preset, with paths relative to /etc/kubernetes. Returns undefined if
 * there are none.
 */
export async function buildStaticPodArchive(files: readonly AttachedFile[]): Promise<Buffer | undefined> {
  const staticPodFiles = files.filter(
    ({ name, wholePath }) => wholePath === true && name.startsWith(`${FOLDER}static-pod-resources/`),
  );
  if (staticPodFiles.length === 0) return undefined;
  const tarBuffers: Uint8Array[] = [];
  await writeTar(
    (part) => tarBuffers.push(part),
    async (add) => {
      for (const { name, mode, bytes } of staticPodFiles)
        await add({ name: name.slice(FOLDER.length), mode, bytes, mtime: new Date(0) });
    },
  );
  return gzipSync(Buffer.concat(tarBuffers));
}
