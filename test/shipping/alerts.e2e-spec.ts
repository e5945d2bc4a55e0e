import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { PROBLEM_CODES, PROBLEM_KINDS } from '@etcd-kloset/health';
import { describeWith, provideTool, run, temporaryFolder } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { expectAlerts, findAlertOf, rules } from './support/alert-rules.ts';
import { inRepository, text } from './support/repository.ts';
import { parseExpression, findUnknownNames } from './support/promql.ts';

const folder = temporaryFolder();

interface RuleTest {
  readonly alert_rule_test: readonly {
    readonly alertname: string;
    readonly exp_alerts: readonly unknown[];
  }[];
}

const { tests } = parse(text('observability/alerts.test.yaml')) as { tests: RuleTest[] };

/** A paused schedule is a decision of the operator, and raises no alert. */
const NOTIFIED_CODES = PROBLEM_CODES.filter(
  (code) => code !== 'schedule.paused' && code !== 'retention.held',
);

describe('the alerts', () => {
  it.each(rules)('$alert uses only metrics and labels that the services export', ({ expr }) => {
    expect(findUnknownNames(expr)).toEqual([]);
    expect(parseExpression(expr).selected.length).toBeGreaterThan(0);
  });

  it.each(rules)(
    '$alert has a severity, a summary, a description and a runbook link',
    ({ labels, annotations }) => {
      expect(labels.severity).toMatch(/^(critical|warning|\{\{.*\}\})$/);
      expect(Object.keys(annotations).sort()).toEqual(['description', 'runbook', 'summary']);
    },
  );

  it.each(rules)('$alert mentions only labels that its expression returns', ({ expr, annotations }) => {
    const { selected, grouping } = parseExpression(expr);
    const has = [
      ...grouping,
      ...selected.flatMap(({ metric, labels }) => (metric === 'up' ? ['job', 'instance'] : labels)),
    ];
    const named = Object.values(annotations).flatMap((annotation) =>
      [...annotation.matchAll(/\$labels\.(\w+)/g)].map(([, label]) => label!),
    );
    expect(named.filter((label) => !has.includes(label))).toEqual([]);
  });

  it('keep the labels that route the problem of a cluster to its team', () => {
    const withoutRouting = rules.filter(({ expr }) => {
      const { grouping } = parseExpression(expr);
      return (
        grouping.includes('cluster') &&
        !['label_team', 'cluster_labels'].every((label) => grouping.includes(label))
      );
    });
    expect(withoutRouting.map(({ alert }) => alert)).toEqual([]);
  });

  it('each have a test in which they fire', () => {
    const asked = tests.flatMap((test) => test.alert_rule_test);
    const firing = new Set(
      asked.filter(({ exp_alerts }) => exp_alerts.length > 0).map(({ alertname }) => alertname),
    );
    const forProblems = NOTIFIED_CODES.map(findAlertOf);
    expect(new Set([...firing, ...forProblems])).toEqual(new Set(rules.map(({ alert }) => alert)));
  });

  it('match the generated PrometheusRule (run npm run generate)', () => {
    const { spec } = parse(text('k8s/overlays/monitoring/prometheus-rule.yaml')) as { spec: unknown };
    expect(spec).toEqual(parse(text('observability/alerts.yaml')));
  });
});

await describeWith(provideTool('promtool'), 'promtool', ({ programs }) => {
  const promtool = programs['promtool']!;
  const cwd = inRepository('observability');

  it('accepts the rules', async () => {
    await run(promtool, ['check', 'rules', '--lint=all', '--lint-fatal', 'alerts.yaml'], { cwd });
  });

  it('accepts the scrape configuration of the manual, which has every job that the rules require', async () => {
    const [, config = ''] = /```yaml\n(rule_files[^]*?)```/.exec(text('docs/monitoring.md')) ?? [];
    const file = path.join(folder, 'prometheus.yaml');
    writeFileSync(file, config);
    await run(promtool, ['check', 'config', '--syntax-only', file]);
    const required = [...text('observability/alerts.yaml').matchAll(/absent\(up\{job="(.+?)"/g)].map(
      ([, job]) => job,
    );
    expect([...config.matchAll(/job_name: ([\w-]+)/g)].map(([, job]) => job)).toEqual(required);
  });

  it('raises one alert for each kind of problem, which is critical if the problem is', async () => {
    const cases = NOTIFIED_CODES.map((code) => {
      // An interruption takes the severity of its consequences.
      const severity = PROBLEM_KINDS[code].severity === 'info' ? 'critical' : PROBLEM_KINDS[code].severity;
      const isCritical = severity === 'critical' || code === 'channel.failing';
      return {
        metrics: `kloset_status_timestamp_seconds ${Date.now() / 1000}\nkloset_problem{code="${code}",severity="${severity}"} 1`,
        alerts: [{ name: findAlertOf(code), severity: isCritical ? 'critical' : 'warning' }],
      };
    });
    // The series are constant, so it is enough to evaluate the rules at the start and at the end.
    await expectAlerts(promtool, folder, cases, '10m');
  });

  it('fires each alert exactly when its tests expect it', async () => {
    await run(promtool, ['test', 'rules', 'alerts.test.yaml'], { cwd });
  });
});

describe('the expression checker', () => {
  it('reports unknown metrics, unknown labels and invalid PromQL', () => {
    expect(findUnknownNames('sum by (stor) (kloset_queue_depth{queue="x"}) > up{cluster="y"}')).toEqual([
      'kloset_queue_depth',
      'kloset_queue_depth{queue}',
      'up{cluster}',
      'stor',
    ]);
    expect(findUnknownNames('rate(kloset_job_wait_seconds[5m])')).toEqual(['kloset_job_wait_seconds']);
    expect(findUnknownNames('sum by (le) (rate(kloset_job_wait_seconds_bucket{queue="x"}[5m]))')).toEqual([]);
    expect(() => parseExpression('sum by (x (up)')).toThrow(/not PromQL/);
  });
});
