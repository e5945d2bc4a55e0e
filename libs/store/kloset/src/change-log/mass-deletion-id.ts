import { type MassDeletion } from './mass-deletions.ts';

type CountedDeletion = Pick<MassDeletion, 'revisionBefore' | 'deleted' | 'deletedAgain' | 'isMostKeys'> & {
  readonly since: Date | string;
  readonly deletedNamespaces?: readonly string[] | undefined;
};

/** Further deletions in the following minutes extend a mass deletion, so its id includes the numbers of namespaces and keys. */
export function buildMassDeletionId({
  since,
  revisionBefore,
  deleted,
  deletedAgain = 0,
  deletedNamespaces = [],
  isMostKeys = false,
}: CountedDeletion): string {
  const minute = new Date(since).toISOString().slice(0, 16);
  return `deletion/${minute}/${revisionBefore}/${deletedNamespaces.length}#${deleted + deletedAgain}${isMostKeys ? '#most' : ''}`;
}
