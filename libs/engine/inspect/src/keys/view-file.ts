import { open, stat } from 'node:fs/promises';
import path from 'node:path';
import { iterateRowsByKey } from '@etcd-kloset/kloset';
import { badFileError, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { DatabaseFile, type FileIndex, type ViewFileOptions } from './database-file.ts';
import { toKeyBounds, type KeyView, decodeLatin1 } from './key-view.ts';
import { iterateLiveKeysAt, listDeletedKeysAt, RowEntry } from './row-entry.ts';

/** The scan is retried because a running etcd may overwrite a page while it is being read. */
const MAX_ATTEMPTS = 3;

/**
 * Opens a view of a file from `etcdctl snapshot save`, or of a member's database. It does not write to the
 * file and keeps no values in memory.
 *
 * @throws SnapshotOperationError `import.bad-file`, `import.cut-off`, `import.damaged`, `look.opaque`, `look.in-use`,
 * `moment.compacted`, `moment.ahead`
 */
export async function viewFile(file: string, options: ViewFileOptions = {}): Promise<KeyView> {
  return openDatabaseView(file, `the file ${file}`, options);
}

/**
 * Opens a view of a member's data directory, including one that a restore moved aside. Changes that are only
 * in the write-ahead log are not visible, because etcd applies them when it starts.
 *
 * @throws SnapshotOperationError `look.no-data`, and the errors of {@link viewFile}
 */
export async function viewDataDir(folder: string, options: ViewFileOptions = {}): Promise<KeyView> {
  for (const relativePath of ['member/snap/db', 'snap/db', 'db']) {
    const file = path.join(folder, relativePath);
    const stats = await stat(file).catch(() => undefined);
    if (stats?.isFile() === true) return openDatabaseView(file, `the data directory ${folder}`, options);
  }
  throw new SnapshotOperationError('look.no-data', `${folder} contains no etcd database`, {
    advice: 'Specify the --data-dir of etcd. It contains the database as member/snap/db.',
    context: { folder },
  });
}

async function openDatabaseView(file: string, title: string, options: ViewFileOptions): Promise<KeyView> {
  const handle = await open(file, 'r').catch((cause: unknown) => {
    throw badFileError(`${file} cannot be opened`, cause);
  });
  try {
    for (let attemptsLeft = MAX_ATTEMPTS; ; attemptsLeft--) {
      const database = new DatabaseFile(handle, file, (await handle.stat()).size);
      try {
        return await createRowsView(database, await database.buildKeyIndex(options), title, options);
      } catch (error) {
        if (attemptsLeft === 1 || !(error instanceof SnapshotOperationError) || error.code !== 'look.in-use')
          throw error;
      }
    }
  } catch (error) {
    await handle.close();
    throw error;
  }
}

async function createRowsView(
  database: DatabaseFile,
  {
    chunks: indexSections,
    source: fileVersionId,
    lastRevision,
    compactRevision,
    kubernetes: kubernetesPrefixes,
  }: FileIndex,
  title: string,
  options: ViewFileOptions,
): Promise<KeyView> {
  const revision = options.revision ?? lastRevision;
  requireRevisionInRange(title, revision, compactRevision, lastRevision);
  await database.warnOnBadChecksum(options);
  const rejectUndecodableRow = (): never => {
    throw database.undecodableError('some of its rows are not in the encoding that etcd writes');
  };
  const chunkSourceIds = indexSections.map((_, at) => `${fileVersionId}.${at}`);
  const getChunkSourceId = (chunk: number): string => chunkSourceIds[chunk]!;
  return {
    title,
    revision,
    compactRevision,
    kubernetesPrefixes,
    entries: (range = {}) =>
      iterateLiveKeysAt(
        revision,
        iterateRowsByKey(indexSections, toKeyBounds(range), rejectUndecodableRow),
        getChunkSourceId,
        range.signal,
      ),
    readValues: (entries, take, signal = options.signal) => database.readValues(entries, take, signal),
    listKeyVersions(key) {
      const startKey = decodeLatin1(key);
      const rows = iterateRowsByKey(
        indexSections,
        { from: startKey, to: `${startKey}\0` },
        rejectUndecodableRow,
      );
      return Promise.resolve(
        Array.from(rows, (row) => new RowEntry(row, getChunkSourceId(row.chunk), row.key)),
      );
    },
    listDeletedKeys: (isWanted, withRecreated) =>
      Promise.resolve(
        listDeletedKeysAt(
          revision,
          iterateRowsByKey(indexSections, {}, rejectUndecodableRow),
          getChunkSourceId,
          isWanted,
          withRecreated,
        ),
      ),
    close: () => database.close(),
  };
}

function requireRevisionInRange(
  title: string,
  requestedRevision: number,
  compactRevision: number,
  revision: number,
): void {
  if (requestedRevision >= compactRevision && requestedRevision <= revision) return;
  const isAhead = requestedRevision > revision;
  throw new SnapshotOperationError(
    isAhead ? 'moment.ahead' : 'moment.compacted',
    isAhead
      ? `${title} ends at revision ${revision} and does not contain revision ${requestedRevision}`
      : `revision ${requestedRevision} was compacted before ${title} was written`,
    {
      advice: `It has revisions ${compactRevision} to ${revision}.`,
      context: { revision: requestedRevision },
    },
  );
}
