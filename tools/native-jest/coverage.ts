/** Collects V8 coverage in a worker process, in the form that Jest's coverage reporter expects. */
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { V8CoverageResult } from '@jest/test-result';
import { compiledBySwc } from './hooks.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const PRODUCT_CODE = /^(apps|libs\/[^/]+)\/[^/]+\/src\/.*\.tsx?$/;
const TEST_CODE = /[.-]spec\.tsx?$|\/(testing|spec-support|conformance)\//;

let session: Session | undefined;

/** Call this before the first test file loads, because V8 only instruments code that it compiles afterwards. */
export async function startCoverage(): Promise<void> {
  if (session !== undefined) return;
  session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
}

/** Returns the coverage of product code since the previous call. Jest adds up the results of all test files. */
export async function takeCoverage(): Promise<V8CoverageResult> {
  const { result: scripts } = await session!.post('Profiler.takePreciseCoverage');
  return scripts.flatMap((script) => {
    if (!script.url.startsWith('file:')) return [];
    const file = fileURLToPath(script.url);
    const name = path.relative(ROOT, file);
    if (!PRODUCT_CODE.test(name) || TEST_CODE.test(name)) return [];
    return [{ result: { ...script, url: file }, codeTransformResult: describeTransform(file) }];
  });
}

/** Only files that swc compiled need a source map. Node replaces types with spaces, which preserves all offsets. */
function describeTransform(file: string): V8CoverageResult[number]['codeTransformResult'] {
  const code = compiledBySwc.get(file);
  if (code === undefined) return undefined;
  const sourceMapPath = path.join(tmpdir(), `${randomUUID()}.map`);
  writeFileSync(sourceMapPath, Buffer.from(code.slice(code.lastIndexOf(',') + 1), 'base64'));
  const transform = { code, originalCode: readFileSync(file, 'utf8'), sourceMapPath, wrapperLength: 0 };
  return transform;
}
