import { parser } from '@prometheus-io/lezer-promql';
import { METRICS } from '@etcd-kloset/platform';

/** A metric that an expression selects, with the labels that it filters by. */
interface Selected {
  readonly metric: string;
  readonly labels: readonly string[];
}

export interface Expression {
  readonly selected: readonly Selected[];
  /** The labels that the expression groups by or joins on. */
  readonly grouping: readonly string[];
}

/** @throws Error if the text is not valid PromQL */
export function parseExpression(text: string): Expression {
  const tree = parser.parse(text);
  const selected: { metric: string; labels: string[] }[] = [];
  const grouping: string[] = [];
  tree.iterate({
    enter: ({ type, from, to, node }) => {
      const nodeText = (): string => text.slice(from, to);
      if (type.isError) throw new Error(`not PromQL at ${from}: ${text.slice(from, from + 30)}`);
      if (type.name === 'VectorSelector') {
        const name = node.getChild('Identifier');
        selected.push({ metric: name === null ? '' : text.slice(name.from, name.to), labels: [] });
      } else if (type.name === 'LabelName') {
        const inMatcher = node.parent?.name.includes('Matcher') === true;
        (inMatcher ? selected.at(-1)!.labels : grouping).push(nodeText());
      }
    },
  });
  return { selected, grouping };
}

/** Labels that Prometheus adds to every series. */
const TARGET_LABELS = ['job', 'instance', 'namespace', 'pod', 'service'];

/** Returns the metrics and labels in an expression that no service exports. */
export function findUnknownNames(text: string): string[] {
  const { selected, grouping } = parseExpression(text);
  const known = selected.map(({ metric, labels }) => ({ metric, labels, has: findMetricLabels(metric) }));
  const all = new Set([...TARGET_LABELS, ...known.flatMap(({ has }) => has ?? [])]);
  // label_replace and label_join create new labels.
  for (const [, made] of text.matchAll(/label_(?:replace|join)\([\s\S]*?,\s*"(\w+)",/g)) all.add(made!);
  return [
    ...known.filter(({ has }) => has === undefined).map(({ metric }) => metric),
    ...known.flatMap(({ metric, labels, has = [] }) =>
      labels
        .filter((label) => ![...has, ...TARGET_LABELS].includes(label))
        .map((label) => `${metric}{${label}}`),
    ),
    ...grouping.filter((label) => !all.has(label)),
  ];
}

function findMetricLabels(metric: string): readonly string[] | undefined {
  if (metric === 'up') return TARGET_LABELS;
  // Only `status --textfile` writes this metric.
  if (metric === 'kloset_status_timestamp_seconds') return ['store'];
  for (const { name, kind, labels } of Object.values(METRICS)) {
    if (kind !== 'histogram' && metric === name) return labels;
    if (kind === 'histogram' && metric === `${name}_bucket`) return [...labels, 'le'];
    if (kind === 'histogram' && [`${name}_sum`, `${name}_count`].includes(metric)) return labels;
  }
  return undefined;
}
