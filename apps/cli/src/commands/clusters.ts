import { asRequired } from '../options/option.ts';
import {
  apiOptions,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { defineCommand } from './command.ts';
import { hostOptions } from './recover.ts';

const cluster = asRequired(clusterOption.cluster);

export const clustersAddOptions = {
  ...storeOption,
  ...apiOptions,
  cluster,
  ssh: { ...hostOptions.ssh, about: "the cluster's etcd hosts, as ssh destinations" },
  apiServers: hostOptions.apiServers,
  member: hostOptions.member,
  sshProgram: hostOptions.sshProgram,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const clustersAdd = defineCommand({
  name: 'clusters add',
  about: "remember a cluster's store, hosts and key file, so that --cluster is enough for other commands",
  details: `It first verifies that the key opens the store, and that the store has the cluster. It saves the path of the key, but no
secret and no --key-command. \`setup\` remembers its cluster by itself.`,
  arguments: [],
  options: clustersAddOptions,
  examples: [
    {
      what: 'on a second workstation',
      line: 'clusters add --ssh cp1,cp2,cp3 --store s3://backups/etcd --cluster prod --key-file identity.txt',
    },
  ],
  load: async () => (await import('../actions/clusters.ts')).addCluster,
});

export const clustersList = defineCommand({
  name: 'clusters list',
  about: 'list the clusters that this machine remembers',
  arguments: [],
  options: outputOptions,
  examples: [{ what: 'all of them', line: 'clusters list' }],
  load: async () => (await import('../actions/clusters.ts')).listClusters,
});

export const clustersRemoveOptions = {
  cluster,
  storeId: { ...keyOptions.storeId, about: 'the id of the store, if several clusters have the name' },
  ...outputOptions,
} as const;

export const clustersRemove = defineCommand({
  name: 'clusters remove',
  about: 'stop remembering a cluster; its backups and hosts are not changed',
  arguments: [],
  options: clustersRemoveOptions,
  examples: [{ what: 'after a trial', line: 'clusters remove --cluster trial' }],
  load: async () => (await import('../actions/clusters.ts')).removeCluster,
});
