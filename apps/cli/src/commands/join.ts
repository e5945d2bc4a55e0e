import { asRequired, valueOption } from '../options/option.ts';
import { apiOptions, outputOptions } from '../options/shared-options.ts';
import { parseClusterName } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';
import { hostOptions } from './recover.ts';

export const joinOptions = {
  cluster: valueOption('NAME', "name of the cluster (default: kubeadm's clusterName)", parseClusterName),
  hostRoot: hostOptions.hostRoot,
  api: asRequired({ ...apiOptions.api, about: "address of the services' API" }),
  apiKeyFile: {
    ...apiOptions.apiKeyFile,
    about: 'a file that contains the join key (default: the key in $ETCD_KLOSET_API_KEY)',
  },
  hostFilesKey: asRequired(
    valueOption(
      'KEY',
      "fingerprint of the store's key for the host files, from the manifest",
      parseHostFilesKey,
    ),
  ),
  readyFile: valueOption('FILE', 'a file to create once the host has joined'),
  quiet: outputOptions.quiet,
} as const;

export const join = defineCommand({
  name: 'join',
  about: 'connect this kubeadm host to the services, until it is stopped',
  details: `Runs on a control-plane host, as root. It keeps an outbound connection to the API, and offers this host's etcd member
through it. It forwards only calls that read, and no etcd key leaves the host. It also reports the members, and sends the
host files, which it encrypts for the store's owner.

It repeats whatever fails. The manifest from the API runs this command on every control-plane node. Without the manifest,
run it as a systemd unit on each of those hosts.`,
  arguments: [],
  options: joinOptions,
  examples: [
    {
      what: 'as a unit on a control-plane host',
      line: 'join --api https://backups.example.net --api-key-file /root/join.key --host-files-key 3p7bfXt9wbTTW2HC7OQ1Nz+DQ8hbeGdNrfx+FG+IK08=',
    },
  ],
  load: async () => (await import('../actions/join.ts')).join,
});

function parseHostFilesKey(text: string): string {
  if (/^[A-Za-z0-9+/]{43}=$/.test(text)) return text;
  throw new Error('is not a fingerprint: copy ETCD_KLOSET_HOST_FILES_KEY from the manifest of the join job');
}
