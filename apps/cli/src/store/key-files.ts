/* Describes the key files of a store, and finds the one that a user has named. */
import { describeError } from '@etcd-kloset/errors';
import {
  type KeyFileKind,
  KEYS_PREFIX,
  parseKeyFileEpoch,
  parseKeyFileLabel,
  readRecipientKinds,
  requireKeyFileMatchesDigest,
  type StoredKeyFile,
} from '@etcd-kloset/kloset';
import { CliError } from '../cli-error.ts';

export interface ListedKeyFile {
  readonly name: string;
  readonly label: string | undefined;
  readonly kinds: readonly KeyFileKind[];
  /** Set for an epoch file, which gives the owners of the previous key epoch access to this one. */
  readonly epoch: number | undefined;
  /** Whether the store has the file's removal marker. The file stays while it is locked, and in a copy of the store. */
  readonly isRemoved: boolean;
  /** Why the file cannot be used. Undefined if it is intact. */
  readonly unusableReason: string | undefined;
}

export function inspectKeyFile(file: StoredKeyFile): ListedKeyFile {
  const { name } = file;
  const isRemoved = file.removalMarker !== undefined;
  const facts = { name, label: parseKeyFileLabel(name), epoch: parseKeyFileEpoch(name), isRemoved };
  if (isRemoved) {
    const unusableReason = `${name} was removed by an owner but has reappeared, and is ignored. Remove it again`;
    return { ...facts, kinds: [], unusableReason };
  }
  try {
    requireKeyFileMatchesDigest(name, file.bytes);
    return { ...facts, kinds: readRecipientKinds(file), unusableReason: undefined };
  } catch (error) {
    return { ...facts, kinds: [], unusableReason: describeError(error) };
  }
}

/** @throws CliError `keys.not-found`, `keys.ambiguous` */
export function findKeyFile(files: readonly ListedKeyFile[], reference: string): ListedKeyFile {
  const requestedName = reference.startsWith(KEYS_PREFIX) ? reference.slice(KEYS_PREFIX.length) : reference;
  const exactMatches = files.filter(({ name, label }) => name === requestedName || label === requestedName);
  const matches =
    exactMatches.length > 0 ? exactMatches : files.filter(({ name }) => name.startsWith(requestedName));
  const currentMatches = matches.filter(({ isRemoved }) => !isRemoved);
  const [keyFile, ...otherMatches] = currentMatches.length > 0 ? currentMatches : matches;
  if (keyFile !== undefined && otherMatches.length === 0) return keyFile;
  throw new CliError(
    keyFile === undefined ? 'keys.not-found' : 'keys.ambiguous',
    keyFile === undefined
      ? `No key file of the store begins with ${JSON.stringify(requestedName)}.`
      : `${JSON.stringify(requestedName)} could be any of ${matches.map(({ name }) => name).join(', ')}.`,
    { advice: 'See `etcd-kloset keys list` for their names.' },
  );
}
