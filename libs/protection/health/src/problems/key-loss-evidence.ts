import {
  isLossOfMostKeys,
  isRolledBackTo,
  type KeyLoss,
  MASS_DELETION_LOOKBACK_MS,
  mergeFolders,
  OTHER_KEYS,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type MassDeletionEvidence } from './evidence.ts';

const MAX_PREFIXES = 3;

/**
 * Reports the loss of most keys between two snapshots as a mass deletion. If the change log already explains most of the
 * loss, only a further loss of most of the remaining keys is reported.
 */
export function listUnloggedDeletions(
  losses: readonly KeyLoss[],
  logged: readonly MassDeletionEvidence[],
  snapshots: readonly SnapshotSummary[],
): MassDeletionEvidence[] {
  return losses.flatMap(({ before, after, keysBefore, keysAfter, isDeletion }) => {
    const earliestMs = Date.parse(before.time) - MASS_DELETION_LOOKBACK_MS;
    const loggedBetween = logged
      .filter((each) => each.revisionBefore < after.revision && Date.parse(each.since) >= earliestMs)
      // An earlier deletion may have continued past the snapshot, but not if it has ended or been undone.
      .filter(({ lastRevision = Infinity }) => lastRevision > before.revision)
      .filter((each) => each.isRestored !== true || each.revisionBefore >= before.revision);
    const loggedCount = loggedBetween.reduce((sum, each) => sum + each.deleted, 0);
    const isMostlyLogged = 2 * loggedCount >= keysBefore - keysAfter;
    const remaining = { keysBefore: keysBefore - loggedCount, keysAfter };
    const lastLoggedRevision = Math.max(...loggedBetween.map(({ lastRevision = Infinity }) => lastRevision));
    const hasFurtherLoss =
      lastLoggedRevision < after.revision && isLossOfMostKeys(remaining, before.keys, after.keys);
    if (!isDeletion || (isMostlyLogged && !hasFurtherLoss)) return [];
    const deleted = (isMostlyLogged ? remaining.keysBefore : keysBefore) - keysAfter;
    const isKubernetes = (before.keys?.namespaces.length ?? 0) > 0;
    const revisionBefore = isMostlyLogged ? lastLoggedRevision : before.revision;
    return {
      since: after.time,
      deleted,
      kinds: { [isKubernetes ? 'all kinds' : OTHER_KEYS]: deleted },
      namespaces: listShrunk(before.keys?.namespaces, after.keys?.namespaces).filter((name) => name !== ''),
      prefixes: [
        ...new Set(
          mergeFolders(listShrunk(before.keys?.folders, after.keys?.folders), MAX_PREFIXES).values(),
        ),
      ],
      isMostKeys: true,
      isRestored: isRolledBackTo(snapshots, after.etcd.timeline, revisionBefore),
      revisionBefore,
    };
  });
}

function listShrunk(
  before: readonly [string, number][] = [],
  after: readonly [string, number][] = [],
): string[] {
  const countsAfter = new Map(after);
  return before.flatMap(([name, count]) => ((countsAfter.get(name) ?? 0) < count ? name : []));
}
