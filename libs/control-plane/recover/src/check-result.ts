type RecoveryCheckName =
  'hosts' | 'etcd' | 'api-server' | 'service' | 'leaders' | 'nodes' | 'backups' | 'units';

/**
 * The result of one check of a recovered cluster. Only the status `failed` makes `recover` wait and repeat the checks,
 * and only that status can fail the command.
 */
export interface Check<Name extends string = RecoveryCheckName> {
  readonly name: Name;
  readonly status: 'passed' | 'warning' | 'failed' | 'skipped';
  readonly detail: string;
  /** What to do about a warning or a failure. */
  readonly remedy?: string;
}

export function hasFailed({ status }: Check<string>): boolean {
  return status === 'failed';
}

const INDENT = ' '.repeat(23);
const LABELS = { passed: 'ok', warning: 'warning', failed: 'FAILED', skipped: 'skipped' } as const;

export function formatChecks(
  checks: readonly Check<string>[],
  { isKubernetes = true }: { readonly isKubernetes?: boolean | undefined } = {},
): string {
  const relevantChecks = checks.filter(
    ({ name, status }) => isKubernetes || name !== 'api-server' || status !== 'skipped',
  );
  const lines = relevantChecks.flatMap(({ name, status, detail, remedy }) => [
    `  ${LABELS[status].padEnd(7)}  ${name.padEnd(10)}  ${detail.replaceAll('\n', `\n${INDENT}`)}`,
    ...(remedy === undefined ? [] : [`${INDENT}${remedy}`]),
  ]);
  return ['Checks:', ...lines].join('\n');
}
