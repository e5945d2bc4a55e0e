/* Sends the deletions of versions that start at the same time as one request. */
import { DeleteObjectsCommand } from '@aws-sdk/client-s3';
import { setImmediate } from 'node:timers/promises';
import { type S3Connection } from './s3-connection.ts';

/** The limit of S3. */
const MAX_BATCH_SIZE = 1000;

interface Deletion {
  readonly key: string;
  readonly version: string;
  readonly signal: AbortSignal | undefined;
}

/**
 * Resolves to whether the server has confirmed the deletion. Otherwise the caller deletes the version with its own request,
 * which also reports the reason for a failure.
 */
export type TryDeleteInBatch = (deletion: Deletion) => Promise<boolean>;

export function createDeletionBatcher(s3: S3Connection): TryDeleteInBatch {
  let open: { readonly deletions: Deletion[]; readonly deleted: Promise<readonly Deletion[]> } | undefined;
  return async (deletion) => {
    if (open === undefined || open.deletions.length === MAX_BATCH_SIZE) {
      const deletions: Deletion[] = [];
      const deleted = setImmediate().then(() => {
        if (open?.deletions === deletions) open = undefined;
        // Some servers lack this request, or reject all of it because of one object.
        return deletions.length === 1 ? [] : deleteVersions(s3, deletions).catch(() => []);
      });
      open = { deletions, deleted };
    }
    open.deletions.push(deletion);
    return (await open.deleted).includes(deletion);
  };
}

/** The signal of any deletion ends the request, because a prune must not delete anything after its deadline. */
async function deleteVersions(s3: S3Connection, deletions: readonly Deletion[]): Promise<Deletion[]> {
  const anySignal = AbortSignal.any(deletions.flatMap(({ signal }) => signal ?? []));
  const command = new DeleteObjectsCommand({
    Bucket: s3.address.bucket,
    Delete: { Objects: deletions.map(({ key, version }) => ({ Key: key, VersionId: version })) },
  });
  const { Deleted: confirmed = [] } = await s3.request('delete objects', anySignal, 0, (abortSignal) =>
    s3.client.send(command, { abortSignal }),
  );
  return deletions.filter(({ key, version }) =>
    confirmed.some((each) => each.Key === key && each.VersionId === version && each.DeleteMarker !== true),
  );
}
