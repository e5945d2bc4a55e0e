import { confirmationFlag, flagOption, listOption, valueOption } from '../options/option.ts';
import { selectionOptions } from '../options/selection-options.ts';
import {
  apiOptions,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { duration, parseScope, pastTime } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';
import { manifestOptions, objectOptions } from './get.ts';

const LIST = { commas: true, narrows: true, commandLineOnly: true } as const;

export const revertOptions = {
  since: valueOption(
    'TIME',
    'revert the changes after this time, such as 2026-11-24T14:05:00Z or "10m ago"',
    pastTime,
    {
      commandLineOnly: true,
    },
  ),
  until: valueOption('TIME', 'the end of the period (default: the newest stored write)', pastTime, {
    commandLineOnly: true,
  }),
  list: flagOption('only list the changes in the period', { commandLineOnly: true }),
  scope: listOption(
    'SCOPE',
    'only the objects of helm/NAMESPACE/RELEASE, argocd/APP or flux/NAMESPACE/NAME, or the remaining ones of namespace/NAME or cluster/KIND',
    parseScope,
    LIST,
  ),
  namespace: listOption('NAME', 'only the objects of these namespaces', undefined, { ...LIST, letter: 'n' }),
  ...selectionOptions,
  name: listOption('NAME', 'only objects with these names', undefined, LIST),
  by: listOption(
    'MANAGER',
    'only the writes of this field manager; "deletions" selects the deletions, and "unknown" the writes without a manager',
    undefined,
    { narrows: true, commandLineOnly: true },
  ),
  overwriteConflicts: confirmationFlag('also revert what was changed again after the mistake'),
  deleteCreated: confirmationFlag('delete the objects that the mistake created'),
  ...manifestOptions,
  dryRun: flagOption('only show the plan'),
  diff: flagOption('show the full differences in the plan, without secret values', { commandLineOnly: true }),
  yes: confirmationFlag('do not ask for confirmation'),
  wait: valueOption(
    'DURATION',
    'how long to wait for continuous backup (default: 5m), and for a webhook, a definition, a finalizer, pods or the binding of a claim (default: 1m)',
    duration,
    {
      commandLineOnly: true,
    },
  ),
  kubeconfig: valueOption('FILE', 'the kubeconfig (default: ~/.kube/config)', undefined, {
    completes: 'file',
    alsoEnv: ['KUBECONFIG'],
  }),
  context: valueOption('NAME', 'the context of the kubeconfig (default: its current one)', undefined, {
    commandLineOnly: true,
  }),
  encryptionConfig: objectOptions.encryptionConfig,
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const revert = defineCommand({
  name: 'revert',
  about: 'reverse a mistake in a Kubernetes cluster, and keep later work',
  details: `Without CHANGE or --since, it lists the changes in the last hour of the backup, each with the command
that reverts it. The selectors narrow the list too.

Deleted objects return, and changed fields get their old values. It shows its plan, asks for confirmation,
and writes through the API server with your kubeconfig. A second run finishes an interrupted one. A few seconds
later it reads the objects again. The exit code is 5 if one differs from the plan or could not be restored, or
would not be with --dry-run. Needs the owner key.`,
  arguments: [
    {
      name: '[CHANGE]',
      about: 'the id that an alert prints, or the revisions after FROM up to TO, as FROM..TO',
      completes: 'nothing',
    },
  ],
  options: revertOptions,
  examples: [
    { what: 'list the recent changes', line: 'revert --store /srv/backups/etcd --key-file me.key' },
    {
      what: 'see what reverting the last ten minutes in two namespaces would do',
      line: "revert --since '10m ago' -n shop,blog --dry-run --store /srv/backups/etcd --key-file me.key",
    },
  ],
  load: async () => (await import('../actions/revert.ts')).revert,
});
