/* Interprets the variables of a host as the commands on that host do. */
import { type StatusOptions } from '@etcd-kloset/health';
import { type Variables } from '@etcd-kloset/hosts';
import { type ConnectionBuilder } from '@etcd-kloset/recover';
import { backupOptions } from '../commands/backup.ts';
import { healthOptions } from '../commands/setup.ts';
import { resolveOptions } from '../options/resolve-options.ts';
import { etcdOptions } from '../options/shared-options.ts';
import { buildEtcdConnectionSettings } from '../store/etcd-connection.ts';
import { toStatusPolicy } from '../store/status-policy.ts';
import { forgetOptions, keepOptions } from '../commands/forget.ts';
import { followOptions } from '../commands/follow.ts';
import { parseRetentionRules } from '../store/retention-rules.ts';
import { toPolicyValues } from '../store/policy-overrides.ts';

const EMPTY_COMMAND_LINE = { getOptionValue: (): undefined => undefined };

export function parseStatusPolicy(variables: Variables): StatusOptions {
  const { values } = resolveOptions(healthOptions, EMPTY_COMMAND_LINE, variables);
  return toStatusPolicy(undefined, { variable: toPolicyValues(values) }, new Date());
}

export function parsePolicyVariables(variables: Variables) {
  const { values } = resolveOptions(
    {
      ...keepOptions,
      keepChangeLog: forgetOptions.keepChangeLog,
      interval: followOptions.interval,
      fullEvery: backupOptions.fullEvery,
    },
    EMPTY_COMMAND_LINE,
    variables,
  );
  return {
    retention: { ...parseRetentionRules(values), timeZone: values.timeZone },
    recoveryWindowMs: values.keepChangeLog,
    followIntervalMs: values.interval,
    fullEveryMs: values.fullEvery,
  };
}

export const buildConnection: ConnectionBuilder = (environment, report) => {
  const { values, sourceOf } = resolveOptions(etcdOptions, EMPTY_COMMAND_LINE, environment);
  return buildEtcdConnectionSettings({ options: values, sourceOf, report, environment });
};
