import { mapWithYields } from '@etcd-kloset/timing';
import type { Meter, Attributes } from '@opentelemetry/api';

interface InstrumentDefinition<Kind extends string, Labels extends readonly string[]> {
  readonly kind: Kind;
  readonly name: string;
  readonly labels: Labels;
  readonly help: string;
}
type CounterMetric<Labels extends readonly string[]> = InstrumentDefinition<'counter', Labels>;
type ObservedCounterMetric<Labels extends readonly string[]> = InstrumentDefinition<
  'observed counter',
  Labels
>;
type GaugeMetric<Labels extends readonly string[]> = InstrumentDefinition<'gauge', Labels>;
interface HistogramMetric<Labels extends readonly string[]> extends InstrumentDefinition<
  'histogram',
  Labels
> {
  readonly buckets: readonly number[];
}
export type Metric =
  | CounterMetric<readonly string[]>
  | ObservedCounterMetric<readonly string[]>
  | GaugeMetric<readonly string[]>
  | HistogramMetric<readonly string[]>;

type LabelsOf<Labels extends readonly string[]> = Readonly<Record<Labels[number], string>>;
/** A metric without labels takes no labels argument. */
type LabelArguments<Labels extends readonly string[]> = Labels extends readonly []
  ? []
  : [labels: LabelsOf<Labels>];

interface Counter<Labels extends readonly string[]> {
  add(value: number, ...labels: LabelArguments<Labels>): void;
}
interface Histogram<Labels extends readonly string[]> {
  record(value: number, ...labels: LabelArguments<Labels>): void;
}
interface Observed<Labels extends readonly string[]> {
  readonly value: number;
  readonly labels: LabelsOf<Labels>;
}
interface Gauge<Labels extends readonly string[]> {
  /**
   * Registers a callback that returns all current samples on each scrape. If it throws, the metric is omitted
   * from that scrape.
   *
   * @returns a function that unregisters it
   */
  observe(readSamples: () => Iterable<Observed<Labels>> | Promise<Iterable<Observed<Labels>>>): () => void;
}

export type InstrumentsOf<Table> = {
  readonly [Key in keyof Table]: Table[Key] extends CounterMetric<infer Labels>
    ? Counter<Labels>
    : Table[Key] extends GaugeMetric<infer Labels> | ObservedCounterMetric<infer Labels>
      ? Gauge<Labels>
      : Table[Key] extends HistogramMetric<infer Labels>
        ? Histogram<Labels>
        : never;
};

export function defineCounter<const Labels extends readonly string[]>(
  name: `${string}_total`,
  labels: Labels,
  { help }: { help: string },
): CounterMetric<Labels> {
  return { kind: 'counter', name, labels, help };
}

/** A counter whose total is maintained elsewhere, for example by the operating system. */
export function defineObservedCounter<const Labels extends readonly string[]>(
  name: `${string}_total`,
  labels: Labels,
  { help }: { help: string },
): ObservedCounterMetric<Labels> {
  return { kind: 'observed counter', name, labels, help };
}

export function defineGauge<const Labels extends readonly string[]>(
  name: string,
  labels: Labels,
  { help }: { help: string },
): GaugeMetric<Labels> {
  return { kind: 'gauge', name, labels, help };
}

/** @param buckets the upper bounds of the buckets, in the unit that the metric's name ends in. */
export function defineHistogram<const Labels extends readonly string[]>(
  name: `${string}_seconds`,
  labels: Labels,
  { help, buckets }: { help: string; buckets: readonly number[] },
): HistogramMetric<Labels> {
  return { kind: 'histogram', name, labels, help, buckets };
}

/** Creates the instruments of a table. `onObserveError` is called when a gauge's callback throws. */
export function createInstruments<Table extends Record<string, Metric>>(
  meter: Meter,
  table: Table,
  onObserveError: (metric: string, error: unknown) => void,
): InstrumentsOf<Table> {
  return Object.fromEntries(
    Object.entries(table).map(([key, metric]) => [key, createInstrument(meter, metric, onObserveError)]),
  ) as InstrumentsOf<Table>;
}

function createInstrument(
  meter: Meter,
  metric: Metric,
  onObserveError: (metric: string, error: unknown) => void,
): Counter<[]> | Gauge<[]> | Histogram<[]> {
  const options = { description: metric.help, unit: toUcumUnit(metric.name) };
  if (metric.kind === 'counter') {
    const counter = meter.createCounter(metric.name, options);
    // Prometheus needs an initial zero to compute a rate that includes the first event.
    if (metric.labels.length === 0) counter.add(0);
    return counter;
  }
  if (metric.kind === 'histogram') {
    return meter.createHistogram(metric.name, {
      ...options,
      advice: { explicitBucketBoundaries: [...metric.buckets] },
    });
  }
  const instrument =
    metric.kind === 'gauge'
      ? meter.createObservableGauge(metric.name, options)
      : meter.createObservableCounter(metric.name, options);
  return {
    observe(readSamples) {
      const observeSamples = async (result: { observe(value: number, attributes?: Attributes): void }) => {
        try {
          await mapWithYields(await readSamples(), ({ value, labels }) => result.observe(value, labels));
        } catch (error) {
          onObserveError(metric.name, error);
        }
      };
      instrument.addCallback(observeSamples);
      return () => instrument.removeCallback(observeSamples);
    },
  };
}

/** The UCUM unit for OpenTelemetry. The name already ends in the unit, so Prometheus appends no suffix. */
function toUcumUnit(name: string): string {
  const nameWithoutTotal = name.replace(/_total$/, '');
  if (nameWithoutTotal.endsWith('_seconds')) return 's';
  return nameWithoutTotal.endsWith('_bytes') ? 'By' : '';
}
