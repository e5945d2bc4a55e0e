import { describeWith } from './describe-with.ts';
import { needs } from './needs.ts';
import { ToolUnavailableError } from './tool-unavailable.ts';

type Body = () => unknown;

/** Calls `define` with substitutes for `it` and `describe`, runs what it defined, and lists the outcomes. */
async function listOutcomes(ci: string, define: () => Promise<void> | void): Promise<string[]> {
  const outcomes: string[] = [];
  const runBody = (title: string, body: Body): void => {
    try {
      body();
      outcomes.push(`passed: ${title}`);
    } catch {
      outcomes.push(`failed: ${title}`);
    }
  };
  const skip = (title: string): number => outcomes.push(`skipped: ${title}`);
  const [globals, environment] = [{ it, describe }, process.env];
  Object.assign(globalThis, { it: Object.assign(runBody, { skip }), describe: runBody });
  process.env = { ...environment, CI: ci };
  try {
    await define();
  } finally {
    Object.assign(globalThis, globals);
    process.env = environment;
  }
  return outcomes;
}

describe('a test with prerequisites', () => {
  const body = (): void => undefined;
  const defineUnrunnable = async (): Promise<void> => {
    needs({ program: 'sh' }, { program: 'no-such-program' }).it('a test', body);
    needs({ description: 'a tape drive', isMet: false }).describe('a suite', body);
    await describeWith(Promise.reject(new ToolUnavailableError('no etcd')), 'a server', body);
  };
  const titles = [
    'a test [needs the program no-such-program]',
    'a suite [needs a tape drive]',
    'a server [needs a program: no etcd]',
  ];

  it('runs if the machine has them', async () => {
    const outcomes = await listOutcomes('', () => needs({ program: 'sh' }).it('a test', body));
    expect(outcomes).toEqual(['passed: a test']);
  });

  it('is skipped with the reason if one is missing', async () => {
    expect(await listOutcomes('', defineUnrunnable)).toEqual(titles.map((title) => `skipped: ${title}`));
  });

  it('fails under CI=true if one is missing', async () => {
    expect(await listOutcomes('true', defineUnrunnable)).toEqual(titles.map((title) => `failed: ${title}`));
  });
});
