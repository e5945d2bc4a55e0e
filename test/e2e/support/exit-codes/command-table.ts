import { mkdirSync } from 'node:fs';
import { runJson, runCommand } from '../command.ts';
import { type Trial } from './trial.ts';

/** A name that matches nothing. The output of a command that is given it must repeat it. */
export const UNKNOWN = 'nosuch';

/** One way to run a command on the store of {@link Trial}. */
export interface Usage {
  /** The words after the command's name. */
  readonly args: (trial: Trial) => readonly string[];
  /** What the command prints when it has done its work. Changes to the store and to files are compared anyway. */
  readonly prints?: (trial: Trial) => RegExp;
  /** Runs with all permissions, before the fault. */
  readonly prepare?: (trial: Trial) => unknown;
  /** Reads from the store whether the command took effect. Its changes are then not compared, because it has several ways to do its work. */
  readonly isDone?: (trial: Trial) => Promise<boolean>;
  /** The exit code of success. Default: 0. */
  readonly code?: number;
  /** The store's folders that the command may leave unchanged, if it warns and names the cause. */
  readonly optional?: readonly string[];
  /** Set if the right result leaves out damaged snapshots. The command must then name the damage. */
  readonly omitsDamaged?: true;
  readonly needsObjectLock?: true;
  readonly needsEmptyStore?: true;
}

export interface Row {
  readonly usages: readonly Usage[];
  /** Arguments with a selector that matches nothing. `--cluster` is tried for every command that has it. */
  readonly unmatched?: (trial: Trial) => readonly (readonly string[])[];
  /** Arguments of a query whose true answer is empty. It succeeds, and says what it has not found. */
  readonly emptyAnswers?: readonly (readonly string[])[];
  /** Set if `--cluster` may name a new cluster. */
  readonly createsCluster?: true;
}

/** The commands that have no row, and why. */
export const EXEMPT_COMMANDS: Readonly<Record<string, string>> = {
  'keys generate': 'It has no store and no selector.',
  'services api-key': 'It has no store and no selector.',
  'services signing-key': 'It has no store and no selector.',
  completion: 'It has no store and no selector.',
  'rehearsal-sandbox': 'Only `recover` starts it.',
  'recover-agent': 'Only `recover` starts it.',
  setup: 'It needs hosts, so setup.compat-spec.ts tests it.',
  join: 'It needs a host and the services, so join.e2e-spec.ts tests it.',
  revert: 'It needs a Kubernetes cluster, so revert.compat-spec.ts tests it.',
  'clusters add': 'It changes only a file on this machine, so remembered-clusters.int-spec.ts tests it.',
  'clusters list': 'It has no store and no selector.',
  'clusters remove': 'It has no store, so remembered-clusters.int-spec.ts tests it.',
  'setup-agent': 'Only `setup` starts it.',
  'run-unit': 'Only the units of `setup` start it, and task-parity.e2e-spec.ts tests it.',
  'restore-job': 'Only the controller starts it, and it calls the code of restore, recover and write-back.',
};

const allSnapshots = ({ ids }: Trial): RegExp => new RegExp(`${ids.pinned}[^]*${ids.older}[^]*${ids.newest}`);
const extendLocks = ({ env }: Trial): Promise<unknown> => runJson(['locks', 'extend', '--days', '2'], env);
/** Returns a snapshot's line in the output of `snapshots`, or undefined if it is forgotten. */
async function findListed({ env }: Trial, id: string): Promise<string | undefined> {
  return (await runCommand(['snapshots'], env)).stdout.split('\n').find((line) => line.includes(id));
}
const isUnpinned = async (trial: Trial): Promise<boolean> =>
  (await findListed(trial, trial.ids.pinned))?.includes('pinned') === false;
const endpoints = ({ endpoint }: Trial): string[] => ['--endpoints', endpoint];
const dryRunOnHost = (trial: Trial): string[] => ['--dry-run', '--host-root', trial.writeHost()];

const setPolicy = ({ env }: Trial): Promise<unknown> =>
  runJson(['policy', 'set', '--keep-last', '9', '--yes'], env);

async function violatePolicy(trial: Trial): Promise<void> {
  await setPolicy(trial);
  await runJson(['keys', 'maintenance', '--output', trial.file('host.key')], trial.env);
  await runCommand(['prune', '--keep-change-log', '0', '--key-file', trial.file('host.key')], trial.env);
}

/** The store has a forgotten, a pinned, an older and the newest snapshot of the cluster `prod`. Each sets `app/key`. */
export const COMMAND_TABLE: Readonly<Record<string, Row>> = {
  init: {
    usages: [
      {
        args: (trial) => ['--generate-identity', trial.file('new.key')],
        prepare: (trial) => trial.deleteObjects(/./),
        needsEmptyStore: true,
      },
      { args: (trial) => [trial.file('copy'), '--copy-keys-from', trial.url] },
    ],
  },
  backup: {
    usages: [{ args: (trial) => ['--cluster', 'prod', ...endpoints(trial)] }],
    unmatched: (trial) => [['--cluster', 'prod', ...endpoints(trial), '--attach', trial.file(UNKNOWN)]],
    createsCluster: true,
  },
  follow: {
    usages: [{ args: (trial) => ['--cluster', 'prod', '--interval', '10s', ...endpoints(trial)] }],
    createsCluster: true,
  },
  import: {
    usages: [{ args: (trial) => [trial.snapshotFile, '--cluster', 'prod', '--time', '1d ago'] }],
    unmatched: (trial) => {
      mkdirSync(trial.file(`empty-${UNKNOWN}`));
      return [UNKNOWN, `empty-${UNKNOWN}`].map((name) => [trial.file(name), '--cluster', 'prod']);
    },
    createsCluster: true,
  },
  restore: {
    usages: [
      {
        args: (trial) => ['latest', '--output', trial.file('a.db')],
        prints: ({ ids }) => RegExp(ids.newest),
      },
    ],
    unmatched: (trial) =>
      [[UNKNOWN], ['latest', UNKNOWN]].map((words) => [...words, '--output', trial.file('a.db')]),
  },
  recover: {
    usages: [
      {
        args: (trial) => ['latest', ...dryRunOnHost(trial), '--json'],
        // A dry run whose plan cannot be carried out must fail, and not only warn.
        prints: ({ ids }) => RegExp(`^(?![^]*cannot be restored)[^]*${ids.newest}`),
      },
    ],
    unmatched: (trial) =>
      [
        [UNKNOWN],
        ['latest', '--member', UNKNOWN],
        ['latest', '--name', UNKNOWN],
        ['--recovery-plan', trial.file(UNKNOWN)],
        ['latest', '--etcdutl', trial.file(UNKNOWN)],
      ].map((words) => [...words, ...dryRunOnHost(trial)]),
  },
  'write-back': {
    usages: [
      {
        args: (trial) => ['latest', 'app/', ...endpoints(trial), '--overwrite', '--yes'],
        prepare: (trial) => trial.changeLiveKey(),
      },
    ],
    unmatched: (trial) =>
      [
        [UNKNOWN, 'app/'],
        ['latest', UNKNOWN],
        ['latest', 'app/', UNKNOWN],
      ].map((words) => [...words, ...endpoints(trial), '--yes']),
  },
  drill: {
    usages: [{ args: (trial) => ['latest', ...trial.programOptions], optional: ['reports'] }],
    unmatched: (trial) => [[UNKNOWN, ...trial.programOptions]],
  },
  snapshots: {
    usages: [{ args: () => [], prints: allSnapshots }],
    emptyAnswers: [['--label', `${UNKNOWN}=1`]],
  },
  audit: { usages: [{ args: () => [], prints: () => /prod, from / }] },
  show: {
    usages: [{ args: () => ['latest'], prints: ({ ids }) => RegExp(ids.newest) }],
    unmatched: () => [[UNKNOWN]],
  },
  ls: {
    usages: [{ args: () => ['latest', 'app/'], prints: () => /key/ }],
    unmatched: () => [[UNKNOWN]],
    emptyAnswers: [['latest', UNKNOWN]],
  },
  get: {
    usages: [{ args: () => ['latest', 'app/key'], prints: () => /value newest/ }],
    unmatched: () => [
      [UNKNOWN, 'app/key'],
      ['latest', UNKNOWN],
      ['latest', 'app/key', UNKNOWN],
    ],
  },
  find: {
    usages: [{ args: () => ['latest', 'newest', '--values'], prints: () => /app\/key/ }],
    unmatched: () => [[UNKNOWN, 'key']],
    emptyAnswers: [
      ['latest', UNKNOWN],
      ['latest', 'key', UNKNOWN],
    ],
  },
  export: {
    usages: [{ args: (trial) => ['latest', 'app/', '--output', trial.file('exported')] }],
    unmatched: (trial) =>
      [
        [UNKNOWN, 'app/'],
        ['latest', UNKNOWN],
        ['latest', '--namespace', UNKNOWN],
      ].map((words) => [...words, '--output', trial.file('exported')]),
  },
  diff: {
    usages: [{ args: ({ ids }) => [ids.older, 'latest'], prints: () => /app\/key/, code: 1 }],
    unmatched: ({ ids }) => [
      [UNKNOWN, 'latest'],
      [ids.older, 'latest', UNKNOWN],
      [ids.older, 'latest', '--namespace', UNKNOWN],
    ],
  },
  log: {
    usages: [{ args: () => ['app/key'], prints: () => /^(?=[^]*pinned)(?=[^]*older)(?=[^]*newest)/ }],
    unmatched: () => [[UNKNOWN]],
  },
  'restore-points': {
    usages: [{ args: () => ['--json'], prints: allSnapshots, omitsDamaged: true }],
    emptyAnswers: [[UNKNOWN]],
  },
  status: { usages: [{ args: () => ['--json'], prints: ({ ids }) => RegExp(ids.newest) }] },
  check: {
    usages: [
      { args: () => ['--read-data'], optional: ['reports'] },
      { args: () => ['--last'], prepare: ({ env }) => runJson(['check'], env), prints: () => /prod/ },
    ],
  },
  repair: {
    usages: [
      {
        args: (trial) => ['--from', trial.newerStore, '--yes'],
        prepare: (trial) => trial.deleteObjects(/\/tables\//),
        optional: ['reports'],
      },
      {
        args: (trial) => ['--from', trial.newerStore, '--yes'],
        prepare: (trial) => trial.corruptObjects(/\/tables\//),
        isDone: async ({ env }) => (await runCommand(['check'], env)).code === 0,
        optional: ['reports'],
      },
    ],
  },
  copy: {
    usages: [
      { args: (trial) => ['--from', trial.newerStore, '--to', trial.url] },
      {
        args: (trial) => ['--from', trial.url, '--to', trial.file('copy')],
        prepare: (trial) => runJson(['init', trial.file('copy'), '--copy-keys-from', trial.url], trial.env),
      },
    ],
    unmatched: (trial) => [[UNKNOWN, '--from', trial.newerStore, '--to', trial.url]],
  },
  forget: {
    usages: [
      { args: () => ['--keep-last', '1'], optional: ['accepted'] },
      { args: () => ['--keep-last', '1', '--prune'], optional: ['accepted'] },
      { args: ({ ids }) => [ids.older] },
      {
        args: ({ ids }) => [ids.forgotten, '--undo'],
        isDone: async (trial) => (await findListed(trial, trial.ids.forgotten)) !== undefined,
      },
    ],
    unmatched: () => [[UNKNOWN], [UNKNOWN, '--undo'], ['--keep-last', '1', '--label', `${UNKNOWN}=1`]],
  },
  prune: { usages: [{ args: () => [] }] },
  pin: {
    usages: [
      { args: ({ ids }) => [ids.older] },
      { args: ({ ids }) => [ids.pinned, '--undo'], isDone: isUnpinned },
      { args: ({ ids }) => [ids.pinned, '--until', '2099-01-01T00:00:00Z'], prints: () => /until 2099/ },
    ],
    unmatched: () => [[UNKNOWN], [UNKNOWN, '--undo']],
  },
  'policy show': { usages: [{ args: () => [], prepare: setPolicy, prints: () => /--keep-last 9/ }] },
  'policy set': { usages: [{ args: () => ['--keep-last', '9', '--yes'] }] },
  confirm: {
    usages: [{ args: () => ['--dry-run'], prepare: violatePolicy, prints: () => /violation\// }],
    unmatched: () => [[UNKNOWN, '--yes']],
  },
  'policy reverse': { usages: [{ args: () => ['--yes'], prepare: violatePolicy }] },
  'keys list': {
    usages: [{ args: () => [], prints: () => /carol/ }],
    unmatched: () => [['--credential', UNKNOWN]],
  },
  'keys add': { usages: [{ args: (trial) => ['--generate-identity', trial.file('new.key')] }] },
  'keys remove': { usages: [{ args: () => ['carol'] }], unmatched: () => [[UNKNOWN]] },
  'keys rotate': {
    usages: [{ args: () => ['--revoke', 'carol'] }],
    unmatched: () => [['--revoke', UNKNOWN]],
  },
  'keys writer': {
    usages: [{ args: (trial) => ['--output', trial.file('writer.key')] }],
    createsCluster: true,
  },
  'keys maintenance': {
    usages: [{ args: (trial) => ['--output', trial.file('maintenance.key')] }],
    createsCluster: true,
  },
  'locks list': {
    usages: [{ args: () => [], prepare: extendLocks, prints: () => / 0 unlocked/, needsObjectLock: true }],
  },
  'locks extend': { usages: [{ args: () => ['--days', '2'], needsObjectLock: true }] },
  'services check': {
    usages: [{ args: (trial) => [trial.writeConfiguration(), '--connect'] }],
    unmatched: () => [[UNKNOWN]],
  },
  'services notify': {
    usages: [],
    unmatched: (trial) => [[UNKNOWN, '--config', trial.writeConfiguration()]],
  },
  'services sign': {
    usages: [
      {
        args: (trial) => ['--signing-key-file', trial.file('signing.key'), '--yes'],
        prepare: async (trial) => {
          await runJson(['services', 'signing-key', '--output', trial.file('signing.key')], trial.env);
          await trial.writeUnsignedDefinition();
        },
      },
    ],
  },
};
