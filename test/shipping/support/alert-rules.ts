import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type ProblemCode } from '@etcd-kloset/health';
import { run } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { inRepository, text } from './repository.ts';

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly labels: { readonly severity: string };
  readonly annotations: Readonly<Record<string, string>>;
}

const { groups } = parse(text('observability/alerts.yaml')) as { groups: { name: string; rules: Rule[] }[] };
export const rules = groups.flatMap((group) => group.rules);

/** The name of the shipped alert for a kind of problem. */
export function findAlertOf(code: ProblemCode): string {
  const rule = groups[0]!.rules.find(({ expr }) =>
    /code=~?"(.+?)"/.exec(expr)?.[1]!.split('|').includes(code),
  );
  if (rule === undefined) throw new Error(`No alert rule selects the problem ${code}.`);
  return rule.alert;
}

interface AlertCase {
  /** One scrape in Prometheus's text format. */
  readonly metrics: string;
  /** In milliseconds since 1970. Default: now. */
  readonly scrapedAt?: number;
  readonly alerts: readonly { readonly name: string; readonly severity: string }[];
}

/**
 * Has promtool evaluate all shipped rules for ten minutes of each scrape.
 *
 * @param evaluationInterval must divide ten minutes
 * @throws unless exactly the given alerts fire
 */
export async function expectAlerts(
  promtool: string,
  folder: string,
  cases: readonly AlertCase[],
  evaluationInterval = '1m',
): Promise<void> {
  const tests = cases.map(({ metrics, alerts, scrapedAt = Date.now() }) => ({
    interval: '1m',
    input_series: [...metrics.matchAll(/^([a-z].*) (\S+)$/gm)].map(([, series = '', value]) => ({
      series,
      // promtool's clock starts in 1970.
      values: `${series.includes('_timestamp_') ? Math.round(Number(value) - scrapedAt / 1000) : value}x10`,
    })),
    promql_expr_test: [
      {
        expr: 'group by (alertname, severity) (ALERTS{alertstate="firing"})',
        eval_time: '10m',
        exp_samples: alerts.map(({ name, severity }) => ({
          labels: `{alertname="${name}", severity="${severity}"}`,
          value: 1,
        })),
      },
    ],
  }));
  const file = path.join(folder, 'alerts.test.json');
  await writeFile(
    file,
    JSON.stringify({
      rule_files: [inRepository('observability/alerts.yaml')],
      evaluation_interval: evaluationInterval,
      tests,
    }),
  );
  await run(promtool, ['test', 'rules', file]);
}
