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
  ...outputOptions,
} as const;

export const join = defineCommand({
  name: 'join',
  about: 'register this kubeadm cluster with the services, or update it',
  details: `Runs one round on a control-plane host, as root. It sends etcd's endpoints, a client certificate and the host files,
which it encrypts for the store's owner. If the join key has portForward, it also sends a token that allows only
port-forwarding to the etcd pods. A round that finds nothing new changes nothing.

The manifest from the API runs this command on every control-plane node. Without it, run the command from cron.`,
  arguments: [],
  options: joinOptions,
  examples: [
    {
      what: 'from cron on a control-plane host',
      line: 'join --api https://backups.example.net --api-key-file /root/join.key --cluster prod --quiet',
    },
  ],
  load: async () => (await import('../actions/join.ts')).join,
});
