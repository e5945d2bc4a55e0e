/* Checks an installation without changing it. */
import { formatNameList, isKlosetError } from '@etcd-kloset/errors';
import { type Check, runOnAll } from '@etcd-kloset/recover';
import { type HostRole } from './host-settings.ts';
import { type Host, inspectInstalledMember } from './hosts.ts';
import { listMembersNotAmongHosts } from './plan.ts';
import { type Session } from './session.ts';
import { listTasks, listUnitNames, getUnitNameToEnable } from './units.ts';

export type SetupCheck = Check<
  | 'hosts'
  | 'program'
  | 'units'
  | 'health'
  | 'backup'
  | 'restore'
  | 'change log'
  | 'store'
  | 'copy'
  | 'notify'
  | 'total loss'
  | 'protection'
  | 'isolation'
>;

const RUN_SETUP = 'Run `etcd-kloset setup` for all hosts.';

/** The checks of `setup --check`. */
export async function checkInstallation(session: Session, hosts: readonly Host[]): Promise<SetupCheck[]> {
  const checksPerHost = await runOnAll(session, hosts, async (host): Promise<SetupCheck[]> => {
    const { name, settings, program } = host;
    if (settings === undefined)
      return [{ name: 'hosts', status: 'failed', detail: `${name} has not been set up`, remedy: RUN_SETUP }];
    const conditionalChecks: (SetupCheck | false)[] = [
      // A program that was installed from an OS package is not checked, because the package manager upgrades it.
      program.path === settings.program &&
        program.state !== 'current' && {
          name: 'program',
          status: program.state === 'missing' ? 'failed' : 'warning',
          detail: `${name} has ${program.state === 'missing' ? 'no program' : 'another version than this machine'}`,
          remedy: RUN_SETUP,
        },
      !settings.extendsLocks && {
        name: 'protection',
        status: 'warning',
        detail: `${name} uses no Object Lock`,
      },
      settings.channels.length === 0 && {
        name: 'notify',
        status: 'warning',
        detail: `${name} notifies nobody`,
      },
    ];
    return [
      await checkUnits(host, settings.role),
      await checkHealth(host, settings.program),
      ...conditionalChecks.filter((each) => each !== false),
    ];
  });
  return [...(await checkHostsReachEtcd(session, hosts)), ...checksPerHost.flat()];
}

/** Each host must reach etcd, because any of them may have to take over. */
async function checkHostsReachEtcd(session: Session, hosts: readonly Host[]): Promise<SetupCheck[]> {
  const failures: SetupCheck[] = [];
  const memberHosts = hosts.filter(({ settings }) => settings?.role === 'member');
  const members = await runOnAll(session, memberHosts, (host) =>
    inspectInstalledMember(session, host).catch((error: unknown) => {
      failures.push(toFailedCheck('hosts', error));
      return undefined;
    }),
  );
  const uncheckedMemberNames = listMembersNotAmongHosts(members);
  if (failures.length > 0 || uncheckedMemberNames.length === 0) return failures;
  return [
    {
      name: 'hosts',
      status: 'warning',
      detail: `members that were not checked: ${formatNameList(uncheckedMemberNames)}`,
    },
  ];
}

export async function checkUnits({ name, operations }: Host, role: HostRole): Promise<SetupCheck> {
  const expectedEnabledUnits = listTasks(role).map(getUnitNameToEnable);
  const unitFaultMessages = (await operations.readUnitStates(listUnitNames(role))).flatMap((unit) => {
    if (unit.hasFailed) return `${unit.name} has failed`;
    if (!expectedEnabledUnits.includes(unit.name)) return [];
    return !unit.isActive
      ? `${unit.name} is not active`
      : !unit.isEnabled
        ? `${unit.name} is not enabled`
        : [];
  });
  if (unitFaultMessages.length === 0)
    return { name: 'units', status: 'passed', detail: `${name}: all are enabled and active` };
  const remedy = `Read the journal of each unit, and correct the cause. ${RUN_SETUP}`;
  return { name: 'units', status: 'failed', detail: `${name}: ${unitFaultMessages.join(', ')}`, remedy };
}

/** Runs `status` on the host, which also shows that its key and its credentials work. */
async function checkHealth({ name, operations }: Host, program: string): Promise<SetupCheck> {
  const { ok, stderr } = await operations.runProgram({ program, words: ['status', '--quiet'] });
  const problemsText = stderr.replace(/^warning: /gm, '');
  if (ok && problemsText === '')
    return { name: 'health', status: 'passed', detail: `${name}: no problem is open` };
  return { name: 'health', status: ok ? 'warning' : 'failed', detail: `${name}: ${problemsText}` };
}

/** @throws the error, unless it is a KlosetError */
export function toFailedCheck(name: SetupCheck['name'], error: unknown): SetupCheck {
  if (!isKlosetError(error)) throw error;
  return { name, status: 'failed', detail: error.message, remedy: error.advice };
}
