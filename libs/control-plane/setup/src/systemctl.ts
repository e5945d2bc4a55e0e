/* Controls the systemd units of this host. */
import { type HostContext, runOnHost } from '@etcd-kloset/recover';
import { SetupError } from './errors.ts';

export interface UnitState {
  readonly name: string;
  readonly isEnabled: boolean;
  readonly isActive: boolean;
  readonly hasFailed: boolean;
}

export async function startUnit(context: HostContext, unit: string): Promise<void> {
  const sinceArgument = `@${Math.floor(Date.now() / 1000)}`;
  context.report.waitingFor(unit);
  const { ok, stderr } = await runOnHost('systemctl', ['start', unit], context.signal);
  if (ok) return;
  const journalctlArguments = [
    '--unit',
    unit,
    '--since',
    sinceArgument,
    '--lines',
    '12',
    '--output',
    'cat',
    '--quiet',
  ];
  const { stdout } = await runOnHost('journalctl', journalctlArguments, context.signal);
  throw new SetupError('setup.host-failed', `${unit} failed:\n${stdout.trim() || stderr}`, {
    advice: `See \`journalctl -u ${unit}\`.`,
  });
}

export async function readUnitState(context: HostContext, name: string): Promise<UnitState> {
  const output = await runSystemctl(context, ['show', '--property=UnitFileState,ActiveState,SubState', name]);
  // A crash-looping follower is mostly in the `auto-restart` state, so that state counts as failed.
  const isRestarting = /^SubState=auto-restart/m.test(output);
  return {
    name,
    isEnabled: /^UnitFileState=enabled$/m.test(output),
    isActive: /^ActiveState=activ(e|ating)$/m.test(output),
    hasFailed: isRestarting || /^ActiveState=failed$/m.test(output),
  };
}

export async function stopAndDisableUnit(context: HostContext, unit: string): Promise<void> {
  const { isEnabled, isActive, hasFailed } = await readUnitState(context, unit);
  if (isEnabled) await runSystemctl(context, ['disable', unit]);
  if (isActive) await runSystemctl(context, ['stop', unit]);
  else if (hasFailed) await runSystemctl(context, ['reset-failed', unit]);
}

/** @returns undefined if the output names no version */
export async function readSystemdVersion(context: HostContext): Promise<number | undefined> {
  const version = /^systemd (\d+)/.exec(await runSystemctl(context, ['--version']))?.[1];
  return version === undefined ? undefined : Number(version);
}

export async function runSystemctl({ signal }: HostContext, words: readonly string[]): Promise<string> {
  const { ok, stdout, stderr } = await runOnHost('systemctl', words, signal);
  if (ok) return stdout;
  throw new SetupError('setup.host-failed', `systemctl ${words.join(' ')} failed: ${stderr}`);
}
