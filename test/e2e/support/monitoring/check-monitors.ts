/* Runs one row of the table of failures against every way of monitoring that the manual describes. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { formatProblemTitle, PROBLEM_KINDS, type ProblemCode, type Severity } from '@etcd-kloset/health';
import { findInvalidCommands } from '@etcd-kloset/cli/testing';
import { buildTargetStatus } from '@etcd-kloset/controller';
import { type ServiceName } from '@etcd-kloset/platform';
import { expectAlerts, findAlertOf } from '../../../shipping/support/alert-rules.ts';
import { text } from '../../../shipping/support/repository.ts';
import { Installation, type InstallationOptions, type OpenProblem, WORKERS } from './installation.ts';
import { CHANNELS, formatTitle } from './receivers.ts';

export interface FailureRow {
  readonly title: string;
  readonly code: ProblemCode;
  /** The cause that the title names after the title of the code. */
  readonly reason?: string;
  /** Default: that of the code. */
  readonly severity?: Severity;
  readonly options?: (site: Installation) => InstallationOptions | Promise<InstallationOptions>;
  /** Runs before the services start. Default: a backup. */
  readonly prepare?: (site: Installation) => unknown;
  /** The services besides the API. */
  readonly services?: readonly ServiceName[];
  /** Absent if the failure has happened while no service was running. */
  readonly cause?: (site: Installation) => unknown;
  readonly remedy: (site: Installation) => unknown;
  /** The problems that the remedy leaves open, the most severe first. Each is an incident of its own. */
  readonly followUps?: readonly Pick<FailureRow, 'code' | 'remedy'>[];
  /** A part of the message that people get. */
  readonly says?: string | RegExp;
  /** What `status` reports, with which options of the manual besides those of its cron job. `false`: only the services can know it. */
  readonly status?:
    | false
    | { readonly code?: ProblemCode; readonly severity?: Severity; readonly options?: readonly string[] };
}

/** @param promtool the path of the program */
export async function checkMonitors(row: FailureRow, promtool: string): Promise<void> {
  const site = new Installation();
  try {
    await site.start(await row.options?.(site));
    await (row.prepare === undefined ? site.backUp() : row.prepare(site));
    await site.run(['api', ...(row.services ?? [])]);
    if (row.cause !== undefined) {
      if (row.services?.includes('follower') === true) await site.awaitFollower();
      await site.until('the first heartbeat', () => site.receivers.pings.length > 0);
      await row.cause(site);
    }
    const { followUps = [] } = row;
    const messages = await checkAndRemedy(site, row, promtool);
    for (const [index, followUp] of followUps.entries())
      messages.push(...(await checkAndRemedy(site, followUp, promtool, followUps.slice(index + 1))));
    await checkServices(site, row.code, undefined, promtool);
    await checkStatus(site, row, false, promtool);
    await site.awaitRound();
    for (const name of CHANNELS)
      expect([name, site.receivers.listTitles(name)]).toEqual([
        name,
        messages.flatMap(({ channel, title }) => (channel === name ? title : [])),
      ]);
  } finally {
    await site.stop();
  }
}

interface Message {
  readonly channel: string;
  readonly title: string;
}

/**
 * Checks that every monitor reports an incident, and ends it.
 *
 * @param others the problems that are open beside it
 * @returns the messages that it must have caused
 */
async function checkAndRemedy(
  site: Installation,
  row: Omit<FailureRow, 'title'>,
  promtool: string,
  others: FailureRow['followUps'] = [],
): Promise<Message[]> {
  const severity = row.severity ?? PROBLEM_KINDS[row.code].severity;
  const title = formatProblemTitle(row);
  const [opened, resolved] = [formatTitle(severity, title), formatTitle('resolved', title)];
  // By default, PagerDuty gets no warnings, and no channel gets information.
  const channels = CHANNELS.filter(
    (name) => severity !== 'info' && (name !== 'pager' || severity !== 'warning'),
  );
  const awaitMessage = async (message: string): Promise<void> => {
    for (const name of channels)
      await site.until(`${name} gets ${message}`, () => site.receivers.listTitles(name).includes(message));
  };
  const findProblem = async (): Promise<OpenProblem | undefined> =>
    (await site.listProblems()).find(({ code }) => code === row.code);

  await site.until(`the API lists ${row.code}`, async () => (await findProblem()) !== undefined);
  await awaitMessage(opened);
  const problem = (await findProblem())!;
  if (row.says !== undefined) expect(site.receivers.listBodies('slack')[0]).toMatch(row.says);
  expect(await findInvalidCommands(problem, { isComplete: true })).toEqual([]);
  await checkServices(site, row.code, { problem, severity }, promtool);
  await checkStatus(site, row, true, promtool, others);

  await row.remedy(site);
  await site.until(`the API no longer lists ${row.code}`, async () => (await findProblem()) === undefined);
  await awaitMessage(resolved);
  return channels.flatMap((channel) => [opened, resolved].map((title) => ({ channel, title })));
}

/** The heartbeat, the alert rules on the API's metrics, and the controller's condition. */
async function checkServices(
  site: Installation,
  code: ProblemCode,
  open: { readonly problem: OpenProblem; readonly severity: Severity } | undefined,
  promtool: string,
): Promise<void> {
  const isCritical = open?.severity === 'critical';
  // The other channels report the problems of clusters.
  const isOutage = isCritical && PROBLEM_KINDS[code].isOutage === true && open.problem.endedAt === undefined;
  const hasNoCluster = open?.problem.code === 'cluster.left-out';
  const ping = isOutage || hasNoCluster ? 'fail' : 'success';
  await site.until(`the heartbeat reports ${ping}`, () => site.receivers.pings.at(-1) === ping);
  if (isCritical && ping === 'success')
    await site.until('the heartbeat counts the cluster', () =>
      site.receivers.lastPingText.includes('another channel reports: 1.'),
    );

  const targets = ['api', ...WORKERS].map((service) => `up{job="etcd-kloset-${service}"} 1\n`);
  const metrics = targets.join('') + (await site.call<string>('GET', '/metrics'));
  await checkAlerts(site, metrics, code, open?.severity, promtool);

  // The controller registers its clusters again, so it never sees one that is left out.
  if (hasNoCluster) return;
  const view = await site.readCluster();
  const target = { metadata: { name: 'prod', generation: 1 }, spec: {} } as never;
  const firstBackup = { snapshot: 'any' } as never;
  const findings = { cluster: 'prod', view, probe: undefined, problem: undefined, missing: [], firstBackup };
  const condition = buildTargetStatus(target, findings).conditions!.find(({ type }) => type === 'Protected')!;
  expect(condition).toMatchObject({ status: isCritical ? 'False' : 'True' });
  if (open?.problem.clusters.includes('prod') === true && open.problem.endedAt === undefined)
    // The readers of a BackupTarget must not learn the address of the store.
    expect(condition.message).toContain(open.problem.remedy.replaceAll(/ --store [^`]*`/g, '`'));
}

/** The cron job of the manual: its exit code, its JSON, and the alert rules on its text file. */
async function checkStatus(
  site: Installation,
  row: Pick<FailureRow, 'code' | 'status'>,
  isOpen: boolean,
  promtool: string,
  others: FailureRow['followUps'] = [],
): Promise<void> {
  const expected = row.status ?? {};
  if (expected === false) return;
  const { code = row.code, severity = PROBLEM_KINDS[code].severity, options = [] } = expected;
  const manual = text('docs/backup.md');
  if (options.length > 0) expect(manual).toContain(`\`${options.join(' ')}\``);
  const file = path.join(site.folder, 'status.prom');
  const printed = /^\*\/5 .* etcd-kloset (status .*--textfile) /m.exec(manual)![1]!.split(' ');
  const result = await site.startCommand([...printed, file, ...options, '--json'], {
    ETCD_KLOSET_KEY_FILE: site.store.writerKeyFile,
  }).result;
  expect(result).toMatchObject({ code: isOpen && severity === 'critical' ? 1 : 0 });
  const { problems } = JSON.parse(result.stdout) as {
    problems: { code: string; causedBy: string | null }[];
  };
  const causes = problems.filter(({ causedBy }) => causedBy === null);
  expect(causes).toMatchObject(
    isOpen ? [{ code, severity }, ...others.map((other) => ({ code: other.code }))] : [],
  );
  await checkAlerts(site, await readFile(file, 'utf8'), code, isOpen ? severity : undefined, promtool);
}

/** @param severity that of the problem while it is open */
async function checkAlerts(
  site: Installation,
  metrics: string,
  code: ProblemCode,
  severity: Severity | undefined,
  promtool: string,
): Promise<void> {
  const isCritical = severity === 'critical' || code === 'channel.failing';
  const alerts =
    severity === undefined || severity === 'info'
      ? []
      : [{ name: findAlertOf(code), severity: isCritical ? 'critical' : 'warning' }];
  await expectAlerts(promtool, site.folder, [{ metrics, alerts, scrapedAt: site.clock.now() }]);
}
