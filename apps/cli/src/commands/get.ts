import { type Recreatable } from '@etcd-kloset/kubernetes';
import { choiceOption, flagOption, listOption, valueOption } from '../options/option.ts';
import { defineCommand } from './command.ts';
import { inspectOptions } from './inspect-options.ts';
import { snapshotArgument } from './show.ts';
import { asOfOption } from '../options/shared-options.ts';

/** Options of commands that read Kubernetes objects. */
export const objectOptions = {
  namespace: valueOption(
    'NAME',
    'the namespace of objects given by their kubectl name (default: default)',
    undefined,
    {
      letter: 'n',
    },
  ),
  encryptionConfig: listOption(
    'FILE',
    'an EncryptionConfiguration to decrypt values that Kubernetes encrypted (default: the one attached to this or an earlier snapshot)',
    undefined,
    { completes: 'file' },
  ),
} as const;

const RECREATABLE: readonly Recreatable[] = ['volumes', 'addresses'];

/** Options of commands that write manifests. */
export const manifestOptions = {
  recreate: listOption(
    'WHAT',
    'let Kubernetes assign new `volumes` (claims start empty) or new `addresses` (services)',
    (text): Recreatable => {
      const match = RECREATABLE.find((each) => each === text);
      if (match === undefined) throw new Error(`is not one of: ${RECREATABLE.join(', ')}`);
      return match;
    },
    { commas: true, completes: RECREATABLE, commandLineOnly: true },
  ),
} as const;

export const getOptions = {
  format: choiceOption('FORMAT', 'print Kubernetes objects as yaml or json (default: the stored value)', [
    'yaml',
    'json',
  ]),
  manifest: flagOption(
    'print a manifest for `kubectl create -f -`, without the fields that the API server sets',
  ),
  ...manifestOptions,
  allVersions: flagOption('print every version of the key in the snapshot, the newest last'),
  ...objectOptions,
  ...inspectOptions,
  ...asOfOption,
} as const;

export const get = defineCommand({
  name: 'get',
  about: 'print the values of keys in a snapshot',
  details: `KEY is an etcd key or a kubectl name, such as deployment/web, configmaps or
widgets.example.com/one. Values are printed byte for byte. On a terminal, Kubernetes objects are shown as
YAML. The exit code is 5 if an object has unknown fields, or cannot be decoded as requested.`,
  arguments: [
    snapshotArgument,
    { name: 'KEY...', about: 'an etcd key or a kubectl name', completes: 'nothing' },
  ],
  options: getOptions,
  examples: [
    {
      what: 'restore a deleted deployment',
      line: 'get latest deployment/web -n shop --manifest --store /srv/backups/etcd --key-file me.key | kubectl create -f -',
    },
  ],
  load: async () => (await import('../actions/get.ts')).get,
});
