/* Finds the retention rules in the options of `setup` and in the files of the hosts. */
import { DEFAULT_SETUP_POLICY, mergeRulesKeepingMost, type RetentionRules } from '@etcd-kloset/kloset';
import { type Host } from './hosts.ts';
import { type Session } from './session.ts';
import { mapCountRules } from '@etcd-kloset/kloset/policy-settings';

/** The rules for a cluster without a stored policy. */
export function chooseDefaultRetention(session: Session, hosts: readonly Host[]): RetentionRules {
  const installed = hosts.find(({ settings }) => settings !== undefined)?.settings;
  const rules =
    session.options.retention ??
    (installed ? parseRetentionArguments(installed.retention) : DEFAULT_SETUP_POLICY.retention);
  return withRetentionVariables(session, hosts, rules);
}

/** Hosts that release 0.3 has set up apply the rules of their own files. */
export function listRulesThatHostsApply(session: Session, hosts: readonly Host[]): RetentionRules[] {
  return hosts.flatMap(({ settings }) =>
    settings?.prunes === true && settings.usesStoredPolicy !== true
      ? withRetentionVariables(session, hosts, parseRetentionArguments(settings.retention))
      : [],
  );
}

/** Adds the rules that an administrator has written into backup.env. */
export function withRetentionVariables(
  session: Session,
  hosts: readonly Host[],
  rules: RetentionRules,
): RetentionRules {
  return hosts.reduce((merged, { variables }) => {
    const { retention } = session.parsePolicyVariables(variables);
    return mergeRulesKeepingMost({ ...retention, timeZone: retention?.timeZone ?? merged.timeZone }, merged);
  }, rules);
}

export function parseRetentionArguments(words: readonly string[]): RetentionRules {
  const find = (flag: string): string | undefined =>
    words.includes(flag) ? words[words.indexOf(flag) + 1] : undefined;
  const counts = mapCountRules((rule) => {
    const text = find(`--keep-${rule}`);
    return text === 'unlimited' ? -1 : Number(text ?? 0);
  });
  return { ...counts, within: find('--keep-within'), timeZone: find('--time-zone') };
}
