import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { backupsQueue, CHUNKS_QUEUE, copiesQueue, putsQueue, webhookQueue } from '@etcd-kloset/jobs/internal';
import { describeWith, provideTool, run } from '@etcd-kloset/testing';
import { parse, stringify } from 'yaml';
import { type IScaledObject } from '@kubernetes-models/keda/keda.sh/v1alpha1/ScaledObject';
import { type IHorizontalPodAutoscalerSpec } from 'kubernetes-models/autoscaling/v2/HorizontalPodAutoscalerSpec';
import { type KubeObject } from './support/kube-object.ts';
import { buildKustomizations } from './support/kustomize.ts';
import { findUnknownNames } from './support/promql.ts';
import { text } from './support/repository.ts';

/** Job counts by worker and queue. They are powers of two, so a sum shows which queues were counted. */
const JOBS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'snapshot-worker': { [backupsQueue('main')]: 1, [backupsQueue('far-away')]: 2 },
  'chunk-worker': { [CHUNKS_QUEUE]: 4 },
  'storage-writer': {
    [putsQueue({ kind: 'local', store: 'main' })]: 8,
    [putsQueue({ kind: 's3', store: 'far-away' })]: 16,
    [copiesQueue({ kind: 's3', store: 'far-away' })]: 32,
  },
  nobody: { [webhookQueue('team')]: 64 },
};

/** The autoscaling settings of one worker. */
interface Scaled {
  readonly worker: string;
  readonly least: number;
  readonly most: number;
  /** Each PromQL query with its target number of jobs per replica. */
  readonly metrics: readonly { readonly query: string; readonly each: string }[];
}

const [rule] = (
  parse(text('k8s/components/hpa/adapter-rule.yaml')) as {
    externalRules: [{ metricsQuery: string; name: { as: string } }];
  }
).externalRules;

/** Builds the query that prometheus-adapter sends for these labels, by filling in the rule's template. */
function buildAdapterQuery(labels: Readonly<Record<string, string>>): string {
  const query = rule.metricsQuery.replaceAll(
    /<<index \.LabelValuesByName "(\w+)">>/g,
    (_, name: string) => labels[name]!,
  );
  expect(query).not.toContain('<<');
  return query;
}

await describeWith(
  Promise.all([buildKustomizations(), provideTool('promtool')]),
  'autoscaling',
  ([kustomizations, { programs }]) => {
    const of = <Spec>(overlay: string, kind: string): Spec[] =>
      kustomizations
        .find(({ name }) => name === overlay)!
        .objects.filter((object: KubeObject) => object.kind === kind)
        .map(({ spec }) => spec as unknown as Spec);
    const withKeda: Scaled[] = of<IScaledObject['spec']>('overlays/large', 'ScaledObject').map((spec) => ({
      worker: spec.scaleTargetRef.name,
      least: spec.minReplicaCount!,
      most: spec.maxReplicaCount!,
      metrics: spec.triggers.map(({ metadata }) => ({
        query: metadata['query']!,
        each: metadata['threshold']!,
      })),
    }));
    const withAdapter: Scaled[] = of<IHorizontalPodAutoscalerSpec>(
      'overlays/large-hpa',
      'HorizontalPodAutoscaler',
    ).map((spec) => ({
      worker: spec.scaleTargetRef.name,
      least: spec.minReplicas!,
      most: spec.maxReplicas,
      metrics: spec.metrics!.map(({ external }) => {
        const { metric, target } = external!;
        expect(metric.name).toBe(rule.name.as);
        return { query: buildAdapterQuery(metric.selector!.matchLabels!), each: String(target.averageValue) };
      }),
    }));

    it.each([
      { way: 'KEDA', scaled: withKeda },
      { way: 'prometheus-adapter', scaled: withAdapter },
    ])('with $way scales every worker by the jobs in its own queues', async ({ scaled }) => {
      const workers = Object.keys(JOBS).filter((worker) => worker !== 'nobody');
      expect(scaled.map(({ worker }) => worker).sort()).toEqual(workers.sort());
      for (const { metrics } of scaled)
        for (const { query } of metrics) expect(findUnknownNames(query)).toEqual([]);
      // Prometheus evaluates the queries. A worker has one or two kinds of queue, and each must be counted
      // once.
      await expectSamples(
        programs['promtool']!,
        JOBS,
        scaled.map(({ worker, metrics }) => ({
          expr: metrics.map(({ query }) => `(${query})`).join(' + '),
          value: Object.values(JOBS[worker]!).reduce((sum, jobs) => sum + jobs),
        })),
      );
    });

    it('counts a missing queue as empty, and returns no result without any queue metrics', async () => {
      const metrics = [...withKeda, ...withAdapter].flatMap((each) => each.metrics);
      const nobody = { nobody: JOBS['nobody']! };
      await expectSamples(
        programs['promtool']!,
        nobody,
        metrics.map(({ query }) => ({ expr: query, value: 0 })),
      );
      await expectSamples(
        programs['promtool']!,
        {},
        metrics.map(({ query }) => ({ expr: query, value: undefined })),
      );
    });

    it('uses the same numbers with KEDA and with prometheus-adapter', () => {
      const numbers = (scaled: readonly Scaled[]): unknown =>
        scaled.map(({ metrics, ...rest }) => ({ ...rest, each: metrics.map(({ each }) => each) }));
      expect(numbers(withAdapter)).toEqual(numbers(withKeda));
    });
  },
);

/** Checks the results of expressions with promtool, while two API replicas report these jobs. */
async function expectSamples(
  promtool: string,
  jobs: typeof JOBS,
  expected: readonly { readonly expr: string; readonly value: number | undefined }[],
): Promise<void> {
  const series = Object.values(jobs).flatMap((queues) =>
    Object.entries(queues).flatMap(([queue, count]) =>
      ['api-1', 'api-2'].flatMap((pod) =>
        Object.entries({ waiting: count, delayed: 1000, failed: 1000 }).map(([state, value]) => ({
          series: `kloset_queue_jobs{queue="${queue}",state="${state}",pod="${pod}"}`,
          values: `${value} ${value}`,
        })),
      ),
    ),
  );
  const test = {
    interval: '1m',
    input_series: series,
    promql_expr_test: expected.map(({ expr, value }) => ({
      expr,
      eval_time: '1m',
      exp_samples: value === undefined ? [] : [{ labels: '{}', value }],
    })),
  };
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-promql-'));
  try {
    const file = path.join(folder, 'queues.yaml');
    writeFileSync(file, stringify({ evaluation_interval: '1m', tests: [test] }));
    await run(promtool, ['test', 'rules', file]);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
