import { isPrefixPattern, PREFIX_PATTERN_RULE, type RoutineDeletions } from '@etcd-kloset/kloset';
import { type Invocation } from '../commands/command.ts';
import { type routineDeletionOptions } from '../options/shared-options.ts';
import { UsageError } from '../usage-error.ts';

/** @throws UsageError for a prefix that could never match */
export function toRoutineDeletions({
  ignoreNamespace,
  ignorePrefix,
}: Invocation<typeof routineDeletionOptions>['options']): RoutineDeletions {
  const invalidPrefix = ignorePrefix.find((pattern) => !isPrefixPattern(pattern));
  if (invalidPrefix !== undefined)
    throw new UsageError(`--ignore-prefix ${invalidPrefix} ${PREFIX_PATTERN_RULE}.`);
  return { ignoreNamespaces: ignoreNamespace, ignorePrefixes: ignorePrefix };
}
