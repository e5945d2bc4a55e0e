import { COMMAND_TABLE, type Usage } from './command-table.ts';
import { type Outcome, type Trial } from './trial.ts';

/** Every usage of the table, with its command and a title. */
export const USAGES = Object.entries(COMMAND_TABLE).flatMap(([command, { usages }]) =>
  usages.map((usage, index) => ({
    command,
    usage,
    title: index === 0 ? command : `${command} (usage ${index + 1})`,
  })),
);

/**
 * Prepares the store, applies a fault, and runs the command.
 *
 * @param applyFault returns the credentials for the command, if they differ
 */
export async function runUsage(
  trial: Trial,
  command: string,
  usage: Usage,
  applyFault?: () => Promise<NodeJS.ProcessEnv | undefined>,
): Promise<Outcome> {
  await usage.prepare?.(trial);
  const credentials = await applyFault?.();
  const outcome = await trial.run([...command.split(' '), ...usage.args(trial)], credentials);
  return { ...outcome, isDone: outcome.code === 0 ? await usage.isDone?.(trial) : undefined };
}

/** Asserts that a command without a fault succeeds. */
export function expectSuccess(trial: Trial, usage: Usage, { code, stdout, stderr, isDone }: Outcome): void {
  expect(isDone).not.toBe(false);
  expect({ code, stderr }).toMatchObject({ code: usage.code ?? 0, stderr });
  expect(stdout).toMatch(usage.prints?.(trial) ?? /^/);
}

/**
 * Returns what is wrong with the outcome of a command under a fault. The command must either have the same effect as
 * without the fault, or fail and name the cause.
 */
export function findFalseReport(
  trial: Trial,
  usage: Usage,
  baseline: Outcome,
  outcome: Outcome,
  cause: RegExp,
): string | undefined {
  const { code, stdout, stderr, changes } = outcome;
  const namesCause = cause.test(stdout + stderr);
  const output = `\n${stdout}${stderr}`;
  if (code !== baseline.code)
    return code !== 0 && namesCause ? undefined : `exited with ${code} without naming ${cause}:${output}`;
  if (outcome.isDone !== undefined)
    return outcome.isDone ? undefined : `reported success without its effect:${output}`;
  const omitted = Object.entries(baseline.changes)
    .filter(([folder, count]) => (changes[folder] ?? 0) < count)
    .map(([folder]) => folder)
    .filter((folder) => !(namesCause && ['journal', ...(usage.optional ?? [])].includes(folder.slice(1))));
  if (omitted.length > 0) return `reported success without the changes ${omitted.join()}:${output}`;
  if (namesCause && usage.omitsDamaged === true) return undefined;
  return usage.prints?.(trial).test(stdout) === false
    ? `reported success without its result:${output}`
    : undefined;
}
