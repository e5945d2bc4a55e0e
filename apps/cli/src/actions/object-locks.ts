import {
  extendLocks,
  resolveClusterFolder,
  type LockSurvey,
  type CountedNames,
  openStore,
  requireLockSupport,
  summarizeObjectLocks,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { type Action } from '../commands/command.ts';
import { type locksExtendOptions, type locksListOptions } from '../commands/object-locks.ts';
import { formatBytes, formatTime, formatCountWithNoun } from '../output/format.ts';
import { buildStoreOpeningOptions } from '../store/store-identity.ts';
import { openGivenKeyIfAny } from '../store/open-keys-from-options.ts';
import { withStorage } from '../store/with-storage.ts';
import { UsageError } from '../usage-error.ts';

export const locksList: Action<typeof locksListOptions> = async ({
  options,
  sourceOf,
  environment,
  report,
  signal,
}) =>
  withStorage(options.store, { report, signal, retryTimeoutMs: options.retryTimeout }, async (storage) => {
    const store = await openStore(storage, buildStoreOpeningOptions(storage, { environment, report }));
    const keyContext = { given: options, sourceOf, environment, report, signal };
    const ring = await openGivenKeyIfAny(store, 'read', keyContext);
    const cluster = options.cluster && (await resolveClusterFolder(storage, options.cluster, ring));
    const survey = await summarizeObjectLocks(store, { cluster, ring, signal });
    report.answer({ store: storage.url, ...toLockSurveyDocument(survey) }, () =>
      [
        ...formatLockSurvey(survey, options.cluster),
        ...(survey.unlocked.count === 0 ? [] : [formatLockAdvice(survey.locked > 0)]),
      ].join('\n'),
    );
    return hasNoMissingOrUnreadableObjects(survey) && survey.unlocked.count === 0 ? 0 : 1;
  });

function formatLockAdvice(isAnyLocked: boolean): string {
  const command = 'etcd-kloset locks extend';
  return isAnyLocked
    ? `to lock the remaining objects: ${command}`
    : `to lock them, if the bucket has Object Lock (\`etcd-kloset check\` shows that): ${command}`;
}

export const locksExtend: Action<typeof locksExtendOptions> = async ({
  options,
  sourceOf,
  environment,
  report,
  signal,
}) =>
  withStorage(options.store, { report, signal, retryTimeoutMs: options.retryTimeout }, async (storage) => {
    const store = await openStore(storage, buildStoreOpeningOptions(storage, { environment, report }));
    const days = options.days ?? (await getDefaultLockDays(storage, signal));
    const keyContext = { given: options, sourceOf, environment, report, signal };
    const ring = await openGivenKeyIfAny(store, 'keep', keyContext);
    const cluster = options.cluster && (await resolveClusterFolder(storage, options.cluster, ring));
    const extensionResult = await extendLocks(store, { days, cluster, ring, signal });
    const {
      before: initialSurvey,
      until,
      extended: extendedCount,
      enough: alreadyLockedCount,
      failed,
      reason,
    } = extensionResult;
    report.answer(
      {
        store: storage.url,
        days,
        until: until.toISOString(),
        extended: extendedCount,
        enough: alreadyLockedCount,
        failed: { ...failed, reason: reason ?? null },
        before: toLockSurveyDocument(initialSurvey),
      },
      () =>
        [
          ...formatLockSurvey(initialSurvey, options.cluster),
          `extended until ${formatTime(until.toISOString())}: ${extendedCount}; already locked for more than half of ${formatCountWithNoun(days, 'day')}: ${alreadyLockedCount}`,
          ...formatObjectList(failed, `could not be locked (${reason ?? 'unknown reason'})`),
        ].join('\n'),
    );
    return hasNoMissingOrUnreadableObjects(initialSurvey) && failed.count === 0 ? 0 : 1;
  });

/** Returns the lock period from the store URL, or else the bucket's default. */
async function getDefaultLockDays(storage: Storage, signal: AbortSignal): Promise<number> {
  const lock = requireLockSupport(storage);
  const days = lock.requestedTerms?.days ?? (await lock.verifyEnforcement({ signal })).byDefault?.days;
  if (days !== undefined) return days;
  throw new UsageError(
    'The lock period is missing: neither the store URL nor the bucket sets one.',
    'Give --days, or add lock=compliance:30d to the store URL.',
  );
}

function toLockSurveyDocument({ soonest: earliestExpiry, latest: latestExpiry, ...survey }: LockSurvey) {
  return {
    ...survey,
    soonest: earliestExpiry?.toISOString() ?? null,
    latest: latestExpiry?.toISOString() ?? null,
  };
}

/** Whether all records are readable and every object that they need exists. */
function hasNoMissingOrUnreadableObjects({ missing, unreadable }: LockSurvey): boolean {
  return missing.count === 0 && unreadable.count === 0;
}

function formatLockSurvey(survey: LockSurvey, cluster: string | undefined): string[] {
  const {
    objects,
    bytes,
    locked: lockedCount,
    unlocked,
    unknown: objectsWithUnknownLockMode,
    soonest: earliestExpiry,
    latest: latestExpiry,
    missing,
    doubtful: deletedOrOverwrittenObjects,
    unreadable,
  } = survey;
  return [
    `${formatCountWithNoun(objects, 'object')} (${formatBytes(bytes)}) needed by snapshots${cluster === undefined ? '' : ` of ${cluster}`}: ${lockedCount} locked, ${unlocked.count} unlocked`,
    ...(earliestExpiry === undefined || latestExpiry === undefined
      ? []
      : [
          `the first lock expires ${formatTime(earliestExpiry.toISOString())}, the last ${formatTime(latestExpiry.toISOString())}`,
        ]),
    ...formatObjectList(
      objectsWithUnknownLockMode,
      'locked in a mode that this version does not know, and counted as locked',
    ),
    ...formatObjectList(missing, 'needed but missing'),
    ...formatObjectList(unreadable, 'unreadable, so the objects that the snapshot needs are unknown'),
    ...formatObjectList(
      deletedOrOverwrittenObjects,
      'suspicious: deleted, overwritten or undeleted; see `etcd-kloset check`',
    ),
  ];
}

function formatObjectList({ count, names }: CountedNames, description: string): string[] {
  if (count === 0) return [];
  const remainderLines = count > names.length ? [`  and ${count - names.length} more`] : [];
  return [`${count} ${description}:`, ...names.map((name) => `  ${name}`), ...remainderLines];
}
