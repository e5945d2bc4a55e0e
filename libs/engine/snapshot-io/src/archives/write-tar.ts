import { pack } from 'tar-stream';

/** A regular file in a tar archive. Its owner is root. */
export interface TarFile {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly mode: number;
  readonly mtime: Date;
}

/**
 * Streams a tar archive to `write`, with backpressure. If `addFiles` fails, the archive gets no end marker.
 *
 * @param addFiles calls `add` for each file
 */
export async function writeTar(
  write: (part: Uint8Array) => unknown,
  addFiles: (add: (file: TarFile) => Promise<void>) => Promise<void>,
): Promise<void> {
  const archive = pack();
  const archiveWritePromise = (async () => {
    for await (const part of archive) await write(part as Uint8Array);
  })();
  // Avoid an unhandled rejection. A write error is thrown later, by `add` or by the final await.
  archiveWritePromise.catch(() => undefined);
  async function addFile({ bytes, ...header }: TarFile): Promise<void> {
    const failure = await new Promise((resolve) => {
      if (archive.destroying) resolve(new Error('The archive is closed.'));
      else archive.entry(header, bytes, resolve);
    });
    if (!(failure instanceof Error)) return;
    await archiveWritePromise;
    throw failure;
  }
  try {
    await addFiles(addFile);
  } catch (error) {
    archive.destroy();
    throw error;
  }
  archive.finalize();
  await archiveWritePromise;
}
