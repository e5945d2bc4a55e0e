import { asOfOption, prefixOption } from '../options/shared-options.ts';
import { flagOption, asRequired, listOption, valueOption } from '../options/option.ts';
import { selectionOptions } from '../options/selection-options.ts';
import { defineCommand } from './command.ts';
import { manifestOptions, objectOptions } from './get.ts';
import { inspectOptions } from './inspect-options.ts';
import { snapshotArgument } from './show.ts';

const { encryptionConfig } = objectOptions;

export const exportOptions = {
  output: asRequired(
    valueOption('DIR', 'the folder to write to; it must be new or empty', undefined, {
      letter: 'o',
      completes: 'folder',
    }),
  ),
  all: flagOption(
    'include objects that controllers recreate, such as the pods of a deployment, endpoints and nodes',
  ),
  ...manifestOptions,
  namespace: listOption('NAME', 'only the objects of these Kubernetes namespaces', undefined, {
    letter: 'n',
    commas: true,
    narrows: true,
  }),
  ...selectionOptions,
  encryptionConfig,
  ...prefixOption,
  ...inspectOptions,
  ...asOfOption,
} as const;

export const exportCommand = defineCommand({
  name: 'export',
  about: 'export Kubernetes objects from a snapshot as YAML manifests',
  details: `The files are grouped by namespace and kind, in an order that works for \`kubectl create -R -f
DIR\`. Values that are not Kubernetes objects are written unchanged. The exit code is 5 if objects could
not be decrypted or decoded, if unknown fields were omitted, or if a namespace was half deleted.`,
  arguments: [
    snapshotArgument,
    {
      name: '[PREFIX]',
      about: 'only keys under this prefix, or a kubectl name such as secrets (default: all)',
      completes: 'nothing',
    },
  ],
  options: exportOptions,
  examples: [
    {
      what: 'a namespace that was deleted',
      line: 'export latest -n shop --output shop --store /srv/backups/etcd --key-file me.key',
    },
  ],
  load: async () => (await import('../actions/export.ts')).exportToFolder,
});
