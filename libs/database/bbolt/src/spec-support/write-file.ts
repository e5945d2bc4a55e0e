import { BoltPlanner, type BoltPlan } from '../write/page-layout-planner.ts';
import { BoltWriter } from '../write/bolt-writer.ts';

export interface ModelBucket {
  readonly name: Uint8Array;
  readonly sequence: bigint;
  readonly rows: readonly (readonly [key: Uint8Array, value: Uint8Array])[];
}

export function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Builds a bucket with `rows` rows, whose keys count up from `row-00000`. */
export function makeBucket(name: string, rows: number, valueBytes: (row: number) => number): ModelBucket {
  return {
    name: utf8(name),
    sequence: 0n,
    rows: Array.from({ length: rows }, (_, row) => [
      utf8(`row-${String(row).padStart(5, '0')}`),
      new Uint8Array(valueBytes(row)).fill(row % 251),
    ]),
  };
}

export function planFile(pageSize: number, buckets: readonly ModelBucket[]): BoltPlan {
  const planner = new BoltPlanner({ pageSize });
  for (const { name, sequence, rows } of buckets) {
    planner.startBucket(name, sequence);
    for (const [key, value] of rows) planner.addRow(key.length, value.length);
  }
  return planner.finish();
}

export function writePlanned(plan: BoltPlan, buckets: readonly ModelBucket[]): Uint8Array {
  const batches: Uint8Array[] = [];
  const writer = new BoltWriter(plan, (bytes) => batches.push(new Uint8Array(bytes)));
  for (const { name, rows } of buckets) {
    writer.startBucket(name);
    for (const [key, value] of rows) writer.writeRow(key, value);
  }
  writer.finish();
  return new Uint8Array(Buffer.concat(batches));
}

export function writeFile(pageSize: number, buckets: readonly ModelBucket[]): Uint8Array {
  return writePlanned(planFile(pageSize, buckets), buckets);
}
