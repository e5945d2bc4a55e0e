import { apiKey } from './api-key.ts';
import { audit } from './audit.ts';
import { backup } from './backup.ts';
import { check } from './check.ts';
import { clustersAdd, clustersList, clustersRemove } from './clusters.ts';
import { type CommandDefinition } from './command.ts';
import { completion } from './completion.ts';
import { configCheck, testWebhook } from './config.ts';
import { confirm } from './confirm.ts';
import { copy } from './copy.ts';
import { diff } from './diff.ts';
import { drill } from './drill.ts';
import { importCommand } from './import.ts';
import { definitionsKey, definitionsSign } from './sign-cluster-definitions.ts';
import { follow } from './follow.ts';
import { forget, pin, prune } from './forget.ts';
import { init } from './init.ts';
import { join } from './join.ts';
import { keysAdd, keysMaintenance, keysList, keysRemove, keysRotate, keysWriter } from './keys.ts';
import { keysGenerate } from './keys-generate.ts';
import { locksExtend, locksList } from './object-locks.ts';
import { exportCommand } from './export.ts';
import { find } from './find.ts';
import { get } from './get.ts';
import { log } from './key-history.ts';
import { ls } from './ls.ts';
import { restorePoints } from './restore-points.ts';
import { recover, recoverAgent, rehearsalSandbox } from './recover.ts';
import { repair } from './repair.ts';
import { restore } from './restore.ts';
import { restoreJob } from './restore-job.ts';
import { revert } from './revert.ts';
import { runUnit, setup, setupAgent } from './setup.ts';
import { show } from './show.ts';
import { snapshots } from './snapshots.ts';
import { status } from './status.ts';
import { writeBack } from './write-back.ts';
import { policyReverse, policySet, policyShow } from './policy.ts';

/** The commands that the help lists, by section and in display order. */
export const helpSections: Readonly<Record<string, readonly CommandDefinition[]>> = {
  'Main commands': [
    setup,
    status,
    snapshots,
    restorePoints,
    backup,
    revert,
    recover,
    restore,
    confirm,
    drill,
  ],
  'Commands that inspect a backup': [show, ls, get, find, exportCommand, diff, log],
  'Occasional commands': [
    ...[writeBack, importCommand, pin, repair, audit],
    ...[policyShow, policySet, policyReverse],
    ...[keysGenerate, keysList, keysAdd, keysRemove, keysRotate, keysWriter, keysMaintenance],
    ...[clustersAdd, clustersList, clustersRemove],
    ...[configCheck, testWebhook, apiKey, definitionsKey, definitionsSign],
  ],
  'Commands that setup and the services run for you': [
    init,
    join,
    follow,
    copy,
    check,
    forget,
    prune,
    locksList,
    locksExtend,
  ],
};

export const shownCommands: readonly CommandDefinition[] = [
  ...Object.values(helpSections).flat(),
  completion,
];

/** The visible commands, plus the internal ones. */
export const allCommands: readonly CommandDefinition[] = [
  ...shownCommands,
  recoverAgent,
  rehearsalSandbox,
  setupAgent,
  runUnit,
  restoreJob,
];

/** Returns the exit code with which the given command line reports a failure. */
export function getFailureExitCode([name]: readonly string[]): number {
  return allCommands.find((each) => each.name === name)?.failureExitCode ?? 1;
}

/** Summaries of the commands that only contain subcommands. */
export const commandGroups: Readonly<Record<string, string>> = {
  keys: 'manage the owner, writer and maintenance keys of a store',
  policy: 'show and change how a cluster is protected, and undo violations',
  locks: 'show and extend the object locks that protect snapshots from deletion',
  clusters: 'manage the clusters that this machine remembers',
  services: "check the services' configuration, create API keys, sign cluster definitions",
};
