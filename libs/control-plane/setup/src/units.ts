/* The systemd units that `setup` installs. They have the sandbox of the archive's backup unit. */
import { type HostRole } from './host-settings.ts';

export const UNIT_FOLDER = '/etc/systemd/system';

/**
 * The name of each task's systemd unit. `recover` looks for `etcd-backup` and `etcd-follow`, which are also the names
 * in a manual installation.
 */
export const UNITS = {
  backup: 'etcd-backup',
  follow: 'etcd-follow',
  status: 'etcd-kloset-status',
  maintenance: 'etcd-kloset-maintenance',
} as const;

export type Task = keyof typeof UNITS;

/** The status timer starts this service, which starts the other services when the marker files call for them. */
const SCHEDULER = 'etcd-kloset-scheduler.service';
/** A slice with a dash in its name would be nested in another. */
const SLICE = 'kloset.slice';

const MARKER_FOLDER = 'etcd-kloset-follow';
/** The files that etcd-follow.service renews in each round. systemd removes them when the service stops. */
export const MARKER_FILES = { monitoring: 'monitoring', active: 'active', departed: 'departed' } as const;

const TASKS: Readonly<Record<HostRole, readonly Task[]>> = {
  member: ['backup', 'follow', 'status', 'maintenance'],
  retention: ['maintenance'],
};

const DESCRIPTIONS: Readonly<Record<Task, string>> = {
  backup: 'Back up etcd, unless another host has done so in this hour',
  follow: 'Back up etcd continuously and monitor the backups, or stand by',
  status: 'Monitor the backups of etcd',
  maintenance: 'Apply retention to the backups of etcd, check them and extend their locks',
};

const HEADER =
  '# Written by `etcd-kloset setup`, which replaces this file. Make changes with `systemctl edit`.';

/** A weight counts only among siblings, so the slice is beside system.slice and kubepods.slice, where etcd runs. */
const SLICE_TEXT = `${HEADER}
[Unit]
Description=The backups of etcd, which yield CPU and disk to everything else

[Slice]
CPUWeight=20
IOWeight=20
`;

/** The active host backs up at the full hour, and maintains the store at 02:40. The timers catch what it has left undone. */
const TIMER_DIRECTIVES: Readonly<Record<Exclude<Task, 'follow'>, readonly string[]>> = {
  backup: ['OnCalendar=*-*-* *:08:00 UTC', 'RandomizedDelaySec=4min', 'Persistent=yes'],
  maintenance: ['OnCalendar=*-*-* 03:20:00 UTC', 'RandomizedDelaySec=1h', 'Persistent=yes'],
  status: ['OnCalendar=*-*-* *:*:05 UTC', 'RandomizedDelaySec=30', `Unit=${SCHEDULER}`],
};

export interface UnitOptions {
  /** The text of the archive's backup unit. */
  readonly backupUnit: string;
  readonly role: HostRole;
  /** The path of the installed program. */
  readonly program: string;
  /** Set if the store is a folder. */
  readonly storeFolder: string | undefined;
  readonly secondStoreFolder?: string | undefined;
}

export function serviceName(task: Task): string {
  return `${UNITS[task]}.service`;
}

/**
 * The folder is not named after the unit, because systemd would then take over /var/lib/etcd-backup, where many
 * administrators keep their own snapshots.
 */
export function getStateFolderName(task: Task): string {
  return `etcd-kloset-${task}`;
}

/** The unit that is enabled for a task. */
export function getUnitNameToEnable(task: Task): string {
  return task === 'follow' ? serviceName(task) : `${UNITS[task]}.timer`;
}

export function listTasks(role: HostRole): readonly Task[] {
  return TASKS[role];
}

export function listUnitNames(role: HostRole): string[] {
  return [
    ...new Set(TASKS[role].flatMap((task) => [getUnitNameToEnable(task), serviceName(task)])),
    ...(role === 'member' ? [SCHEDULER] : []),
    SLICE,
  ];
}

/** @returns the content of each unit file, by its name */
export function formatUnits(options: UnitOptions): Record<string, string> {
  const textByUnitName: Record<string, string> = { [SLICE]: SLICE_TEXT };
  if (options.role === 'member') textByUnitName[SCHEDULER] = formatScheduler();
  for (const task of TASKS[options.role]) {
    textByUnitName[serviceName(task)] = formatService(task, options);
    if (task !== 'follow') textByUnitName[getUnitNameToEnable(task)] = formatTimer(task);
  }
  return textByUnitName;
}

function quoteFolder(folder: string): string {
  return `"${folder.replace(/["\\]/g, '\\$&').replaceAll('%', '%%')}"`;
}

function formatService(
  task: Task,
  { backupUnit, program, storeFolder, secondStoreFolder }: UnitOptions,
): string {
  const quotedStoreFolder = storeFolder && quoteFolder(storeFolder);
  // Both monitoring services have one user and one state, so that each can resolve what the other has reported.
  const isMonitor = task === 'follow' || task === 'status';
  const writableFolders = [
    ...(quotedStoreFolder === undefined ? [] : [quotedStoreFolder]),
    // With the dash, a missing second store does not keep the unit from starting.
    ...(secondStoreFolder === undefined || isMonitor ? [] : [quoteFolder(`-${secondStoreFolder}`)]),
  ];
  const serviceDirectives = backupUnit
    .slice(backupUnit.indexOf('# The spool'))
    .replace(/^ExecStart=.*/m, `StateDirectory=%N\nExecStart=${program} run-unit ${task}`)
    .replaceAll('%N', getStateFolderName(isMonitor ? 'status' : task))
    .trimEnd();
  return [
    HEADER,
    '[Unit]',
    `Description=${DESCRIPTIONS[task]}`,
    'Wants=network-online.target',
    'After=network-online.target',
    ...(isMonitor ? [] : [`ConditionPathExists=!/run/${MARKER_FOLDER}/${MARKER_FILES.departed}`]),
    ...(quotedStoreFolder === undefined ? [] : [`RequiresMountsFor=${quotedStoreFolder}`]),
    '',
    '[Service]',
    ...(task === 'follow'
      ? ['Restart=always', 'RestartSec=10', `RuntimeDirectory=${MARKER_FOLDER}`]
      : ['Type=oneshot']),
    ...(isMonitor && storeFolder === undefined ? [`User=${UNITS.status}`] : []),
    `Slice=${SLICE}`,
    // The status unit also takes the backups that are requested through the store.
    ...(task === 'status' ? ['TimeoutStartSec=30min'] : []),
    serviceDirectives,
    ...(writableFolders.length === 0 ? [] : formatStoreFolderDirectives(writableFolders)),
    ...(task === 'follow' ? ['', '[Install]', 'WantedBy=multi-user.target'] : []),
    '',
  ].join('\n');
}

function formatStoreFolderDirectives(folders: readonly string[]): string[] {
  return [
    '# A temporary user cannot own the files of a store, so root writes to that folder, and to no other.',
    'DynamicUser=no',
    'CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_CHOWN CAP_FOWNER',
    'NoNewPrivileges=yes',
    'PrivateTmp=yes',
    'ProtectSystem=strict',
    'ProtectHome=read-only',
    `ReadWritePaths=${folders.join(' ')}`,
  ];
}

/** The scheduler is a shell script, because starting Node every minute would take about as much CPU time as an idle etcd. */
function formatScheduler(): string {
  const start = (task: Task): string => `systemctl start --no-block ${serviceName(task)}`;
  const startUnlessTimerStopped = (task: Task): string =>
    `if systemctl --quiet is-active ${getUnitNameToEnable(task)}; then ${start(task)}; fi`;
  const findMarker = (minutes: string): string =>
    `"$(find /run/${MARKER_FOLDER}/${MARKER_FILES.monitoring} -mmin ${minutes} 2>/dev/null)"`;
  const script = [
    `if [ -z ${findMarker('-1.5')} ]; then ${start('status')};`,
    // A restart loses the buffered changes, so the limit is far above a round in which every request times out.
    `if [ -n ${findMarker('+10')} ]; then echo "Restarting ${serviceName('follow')}, which hangs.";`,
    `systemctl try-restart --no-block ${serviceName('follow')}; fi;`,
    // The status service does not run again, so it could not clear its own failure.
    `else systemctl reset-failed ${serviceName('status')} 2>/dev/null; fi;`,
    `[ -e /run/${MARKER_FOLDER}/${MARKER_FILES.active} ] || exit 0;`,
    'case $(date -u +%H:%M) in',
    `*:00) ${startUnlessTimerStopped('backup')} ;;`,
    `02:40) ${startUnlessTimerStopped('maintenance')} ;;`,
    'esac',
  ];
  return [
    HEADER,
    '[Unit]',
    `Description=Start the tasks of the active host, and monitor while ${serviceName('follow')} does not`,
    '',
    '[Service]',
    'Type=oneshot',
    `Slice=${SLICE}`,
    'LogLevelMax=notice',
    'SyslogLevel=warning',
    `ExecStart=/bin/sh -c '${script.join(' \\\n  ').replaceAll(/[$%]/g, '$&$&')}'`,
    '',
  ].join('\n');
}

function formatTimer(task: Exclude<Task, 'follow'>): string {
  return [
    HEADER,
    '[Unit]',
    `Description=${DESCRIPTIONS[task]}`,
    '',
    '[Timer]',
    ...TIMER_DIRECTIVES[task],
    'AccuracySec=1s',
    '',
    '[Install]',
    'WantedBy=timers.target',
    '',
  ].join('\n');
}
