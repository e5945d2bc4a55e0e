interface RestoreCommand {
  readonly words: readonly string[];
  readonly options: Readonly<Partial<Record<'output' | 'dataDir' | 'attachments', string | undefined>>>;
}

/**
 * Returns the command-line arguments of the restore to run after a retrieval from cold storage. They name the snapshot
 * by its id, because after hours of waiting `latest` could be a newer snapshot that is still in cold storage. If no
 * restore target was given, which `--thaw-plan` allows, `--output snapshot.db` is added.
 */
export function buildPostRetrievalRestoreArgs(
  { words, options }: RestoreCommand,
  reference: string,
  id: string,
): readonly string[] {
  // If the reference also occurs as an option value, it is left unchanged.
  const referenceOccursOnce = words.filter((word) => word === reference).length === 1;
  const wordsWithId = words.map((word) => (referenceOccursOnce && word === reference ? id : word));
  if ((options.output ?? options.dataDir ?? options.attachments) !== undefined) return wordsWithId;
  const endOfOptionsIndex = words.includes('--') ? words.indexOf('--') : words.length;
  return wordsWithId.toSpliced(endOfOptionsIndex, 0, '--output', 'snapshot.db');
}
