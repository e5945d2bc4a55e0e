/* Adds the systemd units that stop together with etcd to the plan of a recovery, an undo or a rejoin. */
import { formatNameList, formatShellCommand } from '@etcd-kloset/errors';
import { type Check } from '../check-result.ts';
import { runOnAll } from '../run-on-all.ts';
import { type MemberHost } from './inspect-members.ts';
import { type Phase } from './phases.ts';
import { type Session } from './session.ts';

interface UnitPlan {
  readonly lines: readonly string[];
  /** The step that starts the units, if any are running. */
  readonly phases: readonly Phase[];
  /** Call it after the steps. It also starts the units that began to run only after the plan was made. */
  readonly finish: () => Promise<{ readonly checks: readonly Check[]; readonly next: readonly string[] }>;
}

/** @param expectsQuorum is asked when the units are started */
export async function planDependentUnits(
  session: Session,
  allHosts: readonly Pick<MemberHost, 'name' | 'operations' | 'member'>[],
  expectsQuorum: () => boolean,
): Promise<UnitPlan> {
  const hosts = await runOnAll(
    session,
    allHosts.filter(({ member }) => member.unit !== undefined),
    async (host) => ({ ...host, ...(await host.operations.findDependentUnits(host.member.unit!)) }),
  );
  const checks: Check[] = [];
  const start = (): Promise<unknown> =>
    runOnAll(session, hosts, async ({ name, operations, member }) => {
      for (const unit of await operations.startDependentUnits({ member, waits: expectsQuorum() }))
        checks.push({
          name: 'units',
          status: 'failed',
          detail: `${unit} did not start on ${name}`,
          remedy: `Read \`journalctl -u ${unit}\` there, and start the unit.`,
        });
    });
  const runningUnits = [...new Set(hosts.flatMap(({ running }) => running))];
  return {
    lines: hosts.flatMap(({ name, running, stopped, error }) =>
      [
        running.length > 0 &&
          `On ${name}, these units stop together with etcd, and are started again: ${running.join(', ')}.`,
        stopped.length > 0 &&
          `On ${name}, these units depend on etcd, but do not run, and stay stopped: ${stopped.join(', ')}.`,
        error !== undefined &&
          `It is unknown which units stop together with etcd on ${name}, so check them afterwards: ${error}`,
      ].filter((line) => line !== false),
    ),
    phases:
      runningUnits.length === 0
        ? []
        : [{ description: `start ${formatNameList(runningUnits)} again`, execute: start }],
    finish: async () => {
      if (runningUnits.length === 0) await start();
      const next = hosts.flatMap(({ name, running, stopped }) => {
        // systemd cancels the start of a unit if etcd's own start times out while it waits for a quorum.
        const units = expectsQuorum() ? stopped : [...running, ...stopped];
        return units.length === 0
          ? []
          : [
              `When etcd serves, start its clients on ${name} if they should run: ${formatShellCommand(['systemctl', 'start', ...units])}`,
            ];
      });
      return { checks, next };
    },
  };
}
