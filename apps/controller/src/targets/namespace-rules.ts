import { type ControllerConfig } from '@etcd-kloset/platform';
import { TargetProblem } from '../target-problem.ts';

type Rule = ControllerConfig['rules'][number];

/** The management cluster and namespace of a resource. */
export interface ResourceLocation {
  /** The name in `controller.clusters`, or undefined if that setting is absent. */
  readonly management: string | undefined;
  readonly namespace: string;
}

/** Returns the first rule that matches the management cluster and namespace. */
export function findMatchingRule(
  rules: readonly Rule[],
  { management, namespace }: ResourceLocation,
): Rule | undefined {
  return rules.find(
    ({ clusters, namespaces: namespacePatterns }) =>
      (clusters === undefined || (management !== undefined && clusters.includes(management))) &&
      namespacePatterns.some((pattern) => matchesGlob(namespace, pattern)),
  );
}

/** Like {@link findMatchingRule}. @throws TargetProblem `NotAllowed` if no rule matches */
export function requireMatchingRule(rules: readonly Rule[], location: ResourceLocation): Rule {
  const matchingRule = findMatchingRule(rules, location);
  if (matchingRule !== undefined) return matchingRule;
  throw new TargetProblem(
    'NotAllowed',
    `No rule allows BackupTargets in the namespace ${location.namespace}. An administrator can add one to controller.rules.`,
  );
}

/**
 * In the pattern, `*` matches any characters. The rest needs no escaping, because it may only contain
 * characters of a namespace name.
 */
function matchesGlob(name: string, pattern: string): boolean {
  return new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(name);
}
