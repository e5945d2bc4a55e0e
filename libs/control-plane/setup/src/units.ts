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

const TASKS: Readonly<Record<HostRole, readonly Task[]>> = {
  member: ['backup', 'follow', 'status', 'maintenance'],
  retention: ['maintenance'],
};

const DESCRIPTIONS: Readonly<Record<Task, string>> = {
  backup: 'Back up etcd, unless another host has done so in this hour',
  follow: 'Back up etcd continuously, or stand by',
  status: 'Monitor the backups of etcd',
  maintenance: 'Apply retention to the backups of etcd, check them and extend their locks',
};

const HEADER =
  '# Written by `etcd-kloset setup`, which replaces this file. Make changes with `systemctl edit`.';

export interface UnitOptions {
  /** The text of the archive's backup unit. */
  readonly backupUnit: string;
  readonly role: HostRole;
  /** The path of the installed program. */
  readonly program: string;
  /** The position of the host among the cluster's members, from 0, and their number. The hosts take turns in this order. */
  readonly position: number;
  readonly memberCount: number;
  /** Set if the store is a folder. */
  readonly storeFolder: string | undefined;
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
  return [...new Set(TASKS[role].flatMap((task) => [getUnitNameToEnable(task), serviceName(task)]))];
}

/** @returns the content of each unit file, by its name */
export function formatUnits(options: UnitOptions): Record<string, string> {
  const textByUnitName: Record<string, string> = {};
  for (const task of TASKS[options.role]) {
    textByUnitName[serviceName(task)] = formatService(task, options);
    if (task !== 'follow') textByUnitName[getUnitNameToEnable(task)] = formatTimer(task, options);
  }
  return textByUnitName;
}

function formatService(task: Task, { backupUnit, program, storeFolder }: UnitOptions): string {
  const quotedStoreFolder = storeFolder && `"${storeFolder.replace(/["\\]/g, '\\$&').replaceAll('%', '%%')}"`;
  const serviceDirectives = backupUnit
    .slice(backupUnit.indexOf('# The spool'))
    .replace(/^ExecStart=.*/m, `StateDirectory=%N\nExecStart=${program} run-unit ${task}`)
    .replaceAll('%N', getStateFolderName(task))
    .trimEnd();
  return [
    HEADER,
    '[Unit]',
    `Description=${DESCRIPTIONS[task]}`,
    'Wants=network-online.target',
    'After=network-online.target',
    ...(quotedStoreFolder === undefined ? [] : [`RequiresMountsFor=${quotedStoreFolder}`]),
    '',
    '[Service]',
    ...(task === 'follow' ? ['Restart=always', 'RestartSec=30'] : ['Type=oneshot']),
    // The status unit also takes the backups that are requested through the store.
    ...(task === 'status' ? ['TimeoutStartSec=30min'] : []),
    serviceDirectives,
    ...(quotedStoreFolder === undefined ? [] : formatStoreFolderDirectives(quotedStoreFolder)),
    ...(task === 'follow' ? ['', '[Install]', 'WantedBy=multi-user.target'] : []),
    '',
  ].join('\n');
}

function formatStoreFolderDirectives(folder: string): string[] {
  return [
    '# A temporary user cannot own the files of a store, so root writes to that folder, and to no other.',
    'DynamicUser=no',
    'CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_CHOWN CAP_FOWNER',
    'NoNewPrivileges=yes',
    'PrivateTmp=yes',
    'ProtectSystem=strict',
    'ProtectHome=read-only',
    `ReadWritePaths=${folder}`,
  ];
}

function formatTimer(
  task: Exclude<Task, 'follow'>,
  { position: memberIndex, memberCount }: UnitOptions,
): string {
  const padToTwoDigits = (value: number): string => String(value).padStart(2, '0');
  const onCalendarByTask = {
    // The first host normally takes the snapshot, and the others find it in the store.
    backup: `*:${padToTwoDigits(Math.floor((memberIndex * 30) / memberCount))}:10`,
    // One host runs in each minute, so no two of them notify at once.
    status: `*:${padToTwoDigits(memberIndex)}/${memberCount}:30`,
    maintenance: `${padToTwoDigits(2 + memberIndex)}:40:00`,
  };
  return [
    HEADER,
    '[Unit]',
    `Description=${DESCRIPTIONS[task]}`,
    '',
    '[Timer]',
    `OnCalendar=*-*-* ${onCalendarByTask[task]} UTC`,
    'AccuracySec=1s',
    ...(task === 'status' ? [] : ['Persistent=yes']),
    '',
    '[Install]',
    'WantedBy=timers.target',
    '',
  ].join('\n');
}
