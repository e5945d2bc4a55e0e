import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { METRICS } from '@etcd-kloset/platform';
import { describeWith, provideTool, run, temporaryFolder } from '@etcd-kloset/testing';
import { parseExpression, findUnknownNames } from './support/promql.ts';
import { text } from './support/repository.ts';

interface Panel {
  readonly id: number;
  readonly type: string;
  readonly title: string;
  readonly description?: string;
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
  readonly targets?: readonly {
    readonly refId: string;
    readonly expr: string;
    readonly legendFormat: string;
  }[];
}
interface Dashboard {
  readonly uid: string;
  readonly title: string;
  readonly schemaVersion: number;
  readonly panels: readonly Panel[];
  readonly templating: { readonly list: readonly { readonly name: string; readonly definition?: string }[] };
}

const written = text('observability/dashboard.json');
const dashboard = JSON.parse(written) as Dashboard;
const { panels } = dashboard;
const targets = panels.flatMap(({ title, targets: all = [] }) => all.map((target) => ({ title, ...target })));

describe('the dashboard', () => {
  it('has a stable uid and unique panel ids', () => {
    expect(dashboard).toMatchObject({ uid: 'etcd-kloset', title: 'etcd-kloset' });
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
  });

  it.each(targets)('queries only exported metrics in $title: $expr', ({ expr }) => {
    expect(findUnknownNames(withoutVariables(expr))).toEqual([]);
  });

  it.each(targets)(
    'uses only labels that the query returns in the legend of $title: $legendFormat',
    ({ expr, legendFormat }) => {
      const { grouping } = parseExpression(withoutVariables(expr));
      const named = [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label]) => label!);
      expect(named.filter((label) => !grouping.includes(label))).toEqual([]);
    },
  );

  it('has a description for each panel, and no overlapping panels', () => {
    const shown = panels.filter(({ type }) => type !== 'row');
    expect(shown.filter(({ description = '' }) => description === '')).toEqual([]);
    for (const [index, { gridPos: a, title }] of panels.entries()) {
      expect(a.x + a.w).toBeLessThanOrEqual(24);
      for (const { gridPos: b, title: other } of panels.slice(index + 1)) {
        const apart = a.x + a.w <= b.x || b.x + b.w <= a.x || a.y + a.h <= b.y || b.y + b.h <= a.y;
        expect(apart ? [] : [title, other]).toEqual([]);
      }
    }
  });

  it('shows every metric of backups, queues, staging, stores and the API', () => {
    const shown = new Set(
      targets.flatMap(({ expr }) =>
        parseExpression(withoutVariables(expr)).selected.map(({ metric }) => metric),
      ),
    );
    const missing = Object.values(METRICS)
      .filter(({ name }) => name.startsWith('kloset_'))
      .filter(({ name, kind }) => !shown.has(kind === 'histogram' ? `${name}_bucket` : name));
    expect(missing.map(({ name }) => name)).toEqual([]);
  });

  it('uses only variables that it defines', () => {
    const has = dashboard.templating.list.map(({ name }) => name);
    const named = [...written.matchAll(/\$\{?(\w+)/g)].map(([, name]) => name!);
    expect([...new Set(named)].filter((name) => !name.startsWith('__') && !has.includes(name))).toEqual([]);
  });
});

const folder = temporaryFolder();

await describeWith(provideTool('promtool'), 'the queries of the dashboard', ({ programs }) => {
  /** Evaluates the panels after 20 minutes of the series. */
  async function expectSamples(
    input: Record<string, string>,
    samplesByTitle: Record<string, object[]>,
  ): Promise<void> {
    const test = {
      interval: '1m',
      input_series: Object.entries(input).map(([series, values]) => ({ series, values })),
      promql_expr_test: targets
        .filter(({ title }) => title in samplesByTitle)
        .map(({ title, expr }) => ({
          expr: withoutVariables(expr),
          eval_time: '20m',
          exp_samples: samplesByTitle[title],
        })),
    };
    expect(targets.map(({ title }) => title)).toEqual(expect.arrayContaining(Object.keys(samplesByTitle)));
    const file = path.join(folder, 'dashboard.test.json');
    writeFileSync(file, JSON.stringify({ tests: [test] }));
    await run(programs['promtool']!, ['test', 'rules', file]);
  }

  it('show no value, and never zero, after all services have died', async () => {
    // The panel of continuous backup rightly still shows the gaps of the last hour.
    const stopped = Object.values(METRICS).map(({ name }) => [name, '0x5 stale'] as const);
    await expectSamples(
      Object.fromEntries(stopped),
      Object.fromEntries(
        targets.filter(({ title }) => title !== 'Continuous backup lag').map(({ title }) => [title, []]),
      ),
    );
    expect(new Set(written.match(/(?<="noValue": ")[^"]*/g))).toEqual(new Set(['Unknown']));
  });

  it('count an unhealthy cluster within its RPO, and the first failed backup', async () => {
    await expectSamples(
      {
        'kloset_cluster_healthy{cluster="a"}': '0x20',
        'kloset_backup_age_seconds{cluster="a"}': '60x20',
        'kloset_backup_objective_seconds{cluster="a"}': '7200x20',
        'kloset_backups_total{outcome="failed"}': '_x18 1x2',
      },
      {
        'Not healthy': [{ labels: '{}', value: 1 }],
        Overdue: [{ labels: '{}', value: 0 }],
        Outcomes: [{ labels: '{outcome="failed"}', value: 1 }],
      },
    );
  });
});

/** Replaces the dashboard variables as Grafana would. */
function withoutVariables(expr: string): string {
  return expr.replaceAll('$__rate_interval', '5m').replaceAll(/\$\w+/g, '.*');
}
