/** The result of one check of a recovered cluster. Only `failed` is waited for, and only `failed` can be fatal. */
export interface Check {
  readonly name: 'hosts' | 'etcd' | 'api-server' | 'service' | 'leaders' | 'nodes' | 'backups';
  readonly status: 'passed' | 'warning' | 'failed' | 'skipped';
  readonly detail: string;
  /** What to do about a warning or a failure. */
  readonly remedy?: string;
}

export function hasFailed({ status }: Check): boolean {
  return status === 'failed';
}

const LABELS = { passed: 'ok', warning: 'warning', failed: 'FAILED', skipped: 'skipped' } as const;

export function formatChecks(checks: readonly Check[]): string {
  const lines = checks.flatMap(({ name, status, detail, remedy }) => [
    `  ${LABELS[status].padEnd(7)}  ${name.padEnd(10)}  ${detail}`,
    ...(remedy === undefined ? [] : [`${' '.repeat(23)}${remedy}`]),
  ]);
  return ['Checks:', ...lines].join('\n');
}
