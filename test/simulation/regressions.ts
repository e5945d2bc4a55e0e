/* The histories that once failed. They are stored as events, because a change of the generator turns a seed into another history. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { History } from './run-history.ts';

const FOLDER = path.join(import.meta.dirname, 'regressions');

export interface Regression extends History {
  /** The rule that the history broke. */
  readonly rule: string;
}

/** @param seeds selects regressions. By default, all are read. */
export function readRegressions(seeds?: readonly number[]): Regression[] {
  const files = seeds?.map((seed) => `${seed}.json`) ?? globSync('*.json', { cwd: FOLDER }).sort();
  return files.map((file) => JSON.parse(readFileSync(path.join(FOLDER, file), 'utf8')) as Regression);
}

/** Writes one event on each line, and returns the file's path. */
export function saveRegression({ seed, isLocked, rule, events }: Regression): string {
  const file = path.join(FOLDER, `${seed}.json`);
  const fields = JSON.stringify({ seed, isLocked, rule }).slice(1, -1);
  writeFileSync(
    file,
    `{${fields},"events":[\n${events.map((event) => JSON.stringify(event)).join(',\n')}\n]}\n`,
  );
  return file;
}
