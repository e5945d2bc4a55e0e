import {
  GetBucketLifecycleConfigurationCommand,
  type GetBucketLifecycleConfigurationCommandOutput,
  type IntelligentTieringConfiguration,
  type LifecycleRule as S3Rule,
  ListBucketIntelligentTieringConfigurationsCommand,
} from '@aws-sdk/client-s3';
import { type Lifecycle, type LifecycleRule } from '../storage.ts';
import { INTELLIGENT_TIERING } from '../storage-class.ts';
import { type S3Connection } from './s3-connection.ts';
import { getHttpStatus } from './s3-error.ts';

/**
 * By default AWS does not transition smaller objects, and Intelligent-Tiering never moves them between tiers.
 */
const MIN_TRANSITION_BYTES = 128 * 1024;

/** The maximum number of listing pages to read. A bucket has at most 1,000 Intelligent-Tiering configurations. */
const MAX_PAGES = 100;

/**
 * Statuses that mean that the settings cannot be read: access is denied, or the server does not support them.
 */
const UNREADABLE_STATUSES = [400, 403, 405, 501];

/**
 * Needs `s3:GetLifecycleConfiguration`, and `s3:GetIntelligentTieringConfiguration` if a rule moves objects
 * to INTELLIGENT_TIERING.
 */
export function createLifecycleRuleReader(s3: S3Connection): Lifecycle {
  return {
    readRules: ({ signal } = {}) =>
      s3.request('read the lifecycle rules of the bucket', signal, 0, async (abortSignal) => {
        try {
          const lifecycleConfiguration = await s3.client.send(
            new GetBucketLifecycleConfigurationCommand({ Bucket: s3.address.bucket }),
            { abortSignal },
          );
          const rules = selectRulesForStorePrefix(s3.address.prefix, lifecycleConfiguration);
          if (!rules?.some(({ storageClass }) => storageClass === INTELLIGENT_TIERING)) return rules;
          const archiveConfigurations = await readArchiveConfigurations(s3, abortSignal);
          return rules.flatMap((rule) =>
            withArchiveTransitions(rule, s3.address.prefix, archiveConfigurations),
          );
        } catch (error) {
          if ((error as Error).name === 'NoSuchBucket') throw error;
          if (getHttpStatus(error) === 404) return [];
          if (UNREADABLE_STATUSES.includes(getHttpStatus(error) ?? 0)) return undefined;
          throw error;
        }
      }),
  };
}

/**
 * Selects and converts the bucket's rules that apply to this storage.
 *
 * @param storePrefix the storage's prefix in the bucket
 * @returns undefined if the rules are in another provider's format, such as Google's
 */
export function selectRulesForStorePrefix(
  storePrefix: string,
  {
    Rules: rules = [],
    TransitionDefaultMinimumObjectSize: minimumSizeSetting,
  }: Pick<GetBucketLifecycleConfigurationCommandOutput, 'Rules' | 'TransitionDefaultMinimumObjectSize'>,
): LifecycleRule[] | undefined {
  if (rules.some(({ Status: status }) => !['Enabled', 'Disabled'].includes(String(status)))) return undefined;
  return rules.flatMap((rule) => {
    const scope = rule.Status === 'Enabled' ? getRuleScope(rule, storePrefix) : undefined;
    if (scope === undefined) return [];
    const { hasSizeFilter, ...prefixAndSizeScope } = scope;
    const minTransitionBytes =
      hasSizeFilter || minimumSizeSetting !== 'all_storage_classes_128K'
        ? prefixAndSizeScope.minBytes
        : Math.max(prefixAndSizeScope.minBytes, MIN_TRANSITION_BYTES);
    const { Days: expirationDays, Date: expirationDate } = rule.Expiration ?? {};
    const hasExpiration = expirationDays !== undefined || expirationDate !== undefined;
    return [
      ...(hasExpiration
        ? [{ ...prefixAndSizeScope, does: 'delete' as const, afterDays: expirationDays ?? 0 }]
        : []),
      ...(rule.Transitions ?? []).map(({ Days, StorageClass: storageClass }) => ({
        ...prefixAndSizeScope,
        minBytes: minTransitionBytes,
        does: 'move' as const,
        afterDays: Days ?? 0,
        storageClass,
      })),
    ];
  });
}

/**
 * Reads the configurations that archive unused INTELLIGENT_TIERING objects. Returns undefined if they cannot
 * be read.
 */
async function readArchiveConfigurations(
  s3: S3Connection,
  abortSignal: AbortSignal,
): Promise<readonly IntelligentTieringConfiguration[] | undefined> {
  const tieringConfigurations: IntelligentTieringConfiguration[] = [];
  try {
    for (
      let nextToken: string | undefined, pageIndex = 0;
      pageIndex === 0 || (nextToken !== undefined && pageIndex < MAX_PAGES);
      pageIndex++
    ) {
      const listResponse = await s3.client.send(
        new ListBucketIntelligentTieringConfigurationsCommand({
          Bucket: s3.address.bucket,
          ContinuationToken: nextToken,
        }),
        { abortSignal },
      );
      tieringConfigurations.push(...(listResponse.IntelligentTieringConfigurationList ?? []));
      nextToken = listResponse.IsTruncated === true ? listResponse.NextContinuationToken : undefined;
    }
    return tieringConfigurations;
  } catch (error) {
    if (UNREADABLE_STATUSES.includes(getHttpStatus(error) ?? 0)) return undefined;
    throw error;
  }
}

/**
 * Returns the rule. If it moves objects to INTELLIGENT_TIERING, this adds a rule for each bucket configuration that
 * later archives those objects.
 */
function withArchiveTransitions(
  rule: LifecycleRule,
  storePrefix: string,
  archiveConfigurations: readonly IntelligentTieringConfiguration[] | undefined,
): LifecycleRule[] {
  if (rule.storageClass !== INTELLIGENT_TIERING) return [rule];
  if (archiveConfigurations === undefined) return [{ ...rule, mayFreeze: true }];
  const archiveRules = archiveConfigurations.flatMap(
    ({ Id: id, Filter: filter, Status: status, Tierings: tierings = [] }) => {
      const scope =
        status === 'Enabled' ? getRuleScope({ ID: id, Filter: filter } as S3Rule, storePrefix) : undefined;
      const [earliestArchiveTier] = [...tierings].sort((a, b) => a.Days! - b.Days!);
      if (scope === undefined || earliestArchiveTier === undefined) return [];
      const [shorterPrefix, longerPrefix] = [rule.prefix, scope.prefix].sort(
        (a, b) => a.length - b.length,
      ) as [string, string];
      if (!longerPrefix.startsWith(shorterPrefix)) return [];
      const minBytes = Math.max(rule.minBytes, MIN_TRANSITION_BYTES);
      return [
        {
          ...rule,
          prefix: longerPrefix,
          minBytes,
          storageClass: earliestArchiveTier.AccessTier,
          afterDays: rule.afterDays + earliestArchiveTier.Days!,
        },
      ];
    },
  );
  return [rule, ...archiveRules];
}

type RuleScope = Pick<LifecycleRule, 'id' | 'prefix' | 'minBytes' | 'maxBytes'> & {
  readonly hasSizeFilter: boolean;
};

/**
 * Returns the objects that a rule applies to, or undefined if its prefix or tags exclude the whole store.
 * Store objects have no tags.
 */
function getRuleScope(rule: S3Rule, storePrefix: string): RuleScope | undefined {
  const { ID: id, Filter: filter } = rule;
  // Older rules, and those of other servers, have the prefix outside the filter.
  const { Prefix: legacyPrefix } = rule as { readonly Prefix?: string };
  const { And: andFilter } = filter ?? {};
  if (filter?.Tag !== undefined || (andFilter?.Tags?.length ?? 0) > 0) return undefined;
  const prefix = andFilter?.Prefix ?? filter?.Prefix ?? legacyPrefix ?? '';
  if (!prefix.startsWith(storePrefix) && !storePrefix.startsWith(prefix)) return undefined;
  const sizeGreaterThan = andFilter?.ObjectSizeGreaterThan ?? filter?.ObjectSizeGreaterThan;
  const sizeLessThan = andFilter?.ObjectSizeLessThan ?? filter?.ObjectSizeLessThan;
  return {
    id: id ?? '',
    prefix: prefix.slice(storePrefix.length),
    minBytes: sizeGreaterThan === undefined ? 0 : sizeGreaterThan + 1,
    maxBytes: sizeLessThan === undefined ? Infinity : sizeLessThan - 1,
    hasSizeFilter: sizeGreaterThan !== undefined || sizeLessThan !== undefined,
  };
}
