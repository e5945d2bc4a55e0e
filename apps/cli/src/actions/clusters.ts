import { requireKnownClusterName } from '@etcd-kloset/kloset';
import { toSavedAddress } from '@etcd-kloset/storage';
import { type clustersAddOptions, type clustersRemoveOptions } from '../commands/clusters.ts';
import { type Action } from '../commands/command.ts';
import { type outputOptions } from '../options/shared-options.ts';
import { formatTable } from '../output/table.ts';
import {
  findRememberedCluster,
  listKeyFiles,
  listRememberedClusters,
  rememberCluster,
  removeRememberedCluster,
} from '../remembered/cluster-files.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

export const addCluster: Action<typeof clustersAddOptions> = async (invocation) => {
  const { options, sourceOf, environment, report } = invocation;
  const { cluster, ssh, apiServers, member, sshProgram } = options;
  if (ssh.length === 0 && (sourceOf('ssh') === 'command line' || apiServers.length > 0))
    throw new UsageError('--ssh names no host.', 'Give --ssh HOST,HOST,…');
  const location = await withStore(invocation, 'read', async (store, ring) => {
    await requireKnownClusterName(store, ring, cluster);
    return { store: options.api ?? toSavedAddress(options.store, store.storage.url), storeId: store.id };
  });
  // Only `setup` knows the second store and what is installed on its hosts. A damaged entry is simply replaced.
  const entries = await listRememberedClusters(environment).catch(() => []);
  const earlier = findRememberedCluster(entries, cluster, location.storeId);
  const fromSetup = {
    secondStore: earlier?.secondStore,
    installation: earlier?.ssh.join() === ssh.join() ? earlier.installation : undefined,
  };
  const keyFiles =
    options.api === undefined
      ? listKeyFiles(options)
      : { keyFile: [], passphraseFile: [], apiKeyFile: options.apiKeyFile };
  await rememberCluster(
    { cluster, ...location, ...fromSetup, ssh, apiServers, member, sshProgram, ...keyFiles },
    environment,
  );
  report.done({ cluster, ...location }, () => `this machine remembers ${cluster}; name it with --cluster`);
  return 0;
};

export const listClusters: Action<typeof outputOptions> = async ({ environment, report }) => {
  const entries = await listRememberedClusters(environment);
  report.answer(entries, () =>
    entries.length === 0
      ? 'This machine remembers no cluster.'
      : formatTable(
          ['CLUSTER', 'HOSTS', 'KEY', 'STORE'].map((title) => ({ title })),
          entries.map(({ cluster, ssh, apiServers, keyFile, passphraseFile, apiKeyFile, store }) => [
            cluster,
            [...apiServers, ...ssh].join(',') || '-',
            apiKeyFile ?? ([...keyFile, ...passphraseFile].join(',') || '-'),
            store,
          ]),
        ),
  );
  return 0;
};

export const removeCluster: Action<typeof clustersRemoveOptions> = async ({
  options,
  environment,
  report,
}) => {
  const { cluster, storeId } = options;
  const entry = findRememberedCluster(await listRememberedClusters(environment), cluster, storeId);
  if (entry === undefined)
    throw new UsageError('This machine remembers no such cluster.', 'See `etcd-kloset clusters list`.');
  await removeRememberedCluster(entry, environment);
  report.done(
    { cluster, storeId: entry.storeId },
    () => `this machine no longer remembers ${cluster}; its backups are unchanged`,
  );
  return 0;
};
