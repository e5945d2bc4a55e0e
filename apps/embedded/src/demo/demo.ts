/**
 * The demo (`npm start -- --demo`): several clusters with a month of backups, for trying the console. The
 * clusters are real etcd processes on this machine, and their snapshots can be browsed, compared and
 * restored.
 */
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { writeSecretFile } from '@etcd-kloset/kloset';
import { type ConfigurationInput, loadConfiguration, newApiKey } from '@etcd-kloset/platform';
import { readOrCreateDefinitionKeys } from '../configure/generated-keys.ts';
import { openOrCreateDefaultStore, type OwnStore } from '../configure/default-store.ts';
import { EmbeddedError } from '../errors.ts';
import { findFreePort } from '../redis/embedded-redis.ts';
import { type StateFolder } from '../state/state-folder.ts';
import { type DemoFleet, listDemoClusters, MINUTE, RETENTION } from './clusters.ts';
import { simulateBackupHistory } from './fill-history.ts';
import { listEndpoints, type DemoEtcd, type Ports, startDemoEtcd } from './demo-etcd.ts';
import { type DailySizes, recordDailySizes, type RedisHandle } from '@etcd-kloset/jobs/internal';

export interface Demo {
  /** The path of the generated configuration file. Apart from that file, the services start as usual. */
  readonly config: string;
  /** Call this once the API is serving. It returns the welcome text. */
  seedAndFormatWelcome(address: string, redis: RedisHandle): Promise<string>;
  /** Stops the demo's etcd clusters. */
  stop(): Promise<void>;
}

/** The contents of `demo.json`, which later starts read. */
interface DemoState {
  readonly ports: Readonly<Record<string, readonly Ports[]>>;
  readonly isFilled: boolean;
  /** The console's tests write this field before the first start, to get broken clusters. */
  readonly hasFaults?: boolean | undefined;
}

const STATE_FILE = 'demo.json';
const CONFIG = 'etcd-kloset.yaml';
const ADMIN = 'api-key';
const READER = 'reader-key';

/**
 * Starts the demo's clusters. The first start also creates their backup history.
 * @throws EmbeddedError `start.folder`, `start.no-etcd`
 */
export async function startDemo(state: StateFolder, note: (sentence: string) => void): Promise<Demo> {
  let demoState = await readDemoState(state);
  const isNew = demoState?.isFilled !== true;
  const hasFaults = demoState?.hasFaults === true;
  const fleet = listDemoClusters(hasFaults);
  if (isNew) demoState = await resetFolderAndChoosePorts(state, hasFaults);
  const { ports: memberPortsByCluster } = demoState!;
  const runningEtcds: DemoEtcd[] = [];
  let dailySizes: readonly DailySizes[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(runningEtcds.map((etcd) => etcd.stop()));
  };
  try {
    const clusterStartPromises = fleet.map(async ([name, { stopped: isStoppedAfterSeeding }]) => {
      const etcd =
        isNew || isStoppedAfterSeeding !== true
          ? await startDemoEtcd(state.resolvePath(`etcd/${name}`), memberPortsByCluster[name]!)
          : undefined;
      if (etcd !== undefined) runningEtcds.push(etcd);
      return { etcd, stopped: isStoppedAfterSeeding };
    });
    await Promise.allSettled(clusterStartPromises);
    const clusterStartResults = await Promise.all(clusterStartPromises);
    if (isNew) {
      note(
        `Creating a month of backups for ${clusterStartResults.length} clusters in ${state.path}. This takes a minute or two, and only on the first start.`,
      );
      const defaultStore = await createStoreKeysAndConfig(state, fleet, memberPortsByCluster);
      dailySizes = await simulateBackupHistory(
        loadConfiguration(state.resolvePath(CONFIG), {}),
        fleet,
        defaultStore,
        (name) => listEndpoints(memberPortsByCluster[name]!)[0]!,
        note,
      );
      for (const { etcd, stopped: isStoppedAfterSeeding } of clusterStartResults)
        if (isStoppedAfterSeeding === true) await etcd?.stop();
      await writeDemoState(state, { ports: memberPortsByCluster, isFilled: true, hasFaults });
    }
  } catch (error) {
    await stop();
    throw error;
  }
  const seedAfterStartup = async (address: string, redis: RedisHandle): Promise<string> => {
    for (const storeSizesOfDay of dailySizes) await recordDailySizes(redis, 'main', storeSizesOfDay);
    return startBackupsAndFormatWelcome(state, address, isNew ? fleet : []);
  };
  return { config: state.resolvePath(CONFIG), seedAndFormatWelcome: seedAfterStartup, stop };
}

/**
 * Clears the partial history of an interrupted start, and chooses ports. It refuses a folder that is not a
 * demo's, so that a mistyped path loses nothing.
 */
async function resetFolderAndChoosePorts(state: StateFolder, hasFaults: boolean): Promise<DemoState> {
  const folderEntryNames = (await readdir(state.path)).filter((name) => !/^lock\b/.test(name));
  if (folderEntryNames.length > 0 && !folderEntryNames.includes(STATE_FILE)) {
    throw new EmbeddedError(
      'start.folder',
      `The folder ${state.path} is not empty and does not contain a demo.`,
      {
        advice: 'Choose another folder with --state.',
      },
    );
  }
  for (const name of folderEntryNames)
    if (name !== STATE_FILE) await rm(state.resolvePath(name), { recursive: true });
  const memberPortsByCluster: Record<string, Ports[]> = {};
  const takenPorts = new Set<number>();
  const reservePort = async (): Promise<number> => {
    const port = await findFreePort(takenPorts);
    takenPorts.add(port);
    return port;
  };
  for (const [name, { members: memberCount = 1 }] of listDemoClusters(hasFaults)) {
    memberPortsByCluster[name] = [];
    for (let member = 0; member < memberCount; member++)
      memberPortsByCluster[name].push({ client: await reservePort(), peer: await reservePort() });
  }
  const demoState = { ports: memberPortsByCluster, isFilled: false, hasFaults };
  await writeDemoState(state, demoState);
  return demoState;
}

async function readDemoState(state: StateFolder): Promise<DemoState | undefined> {
  try {
    return JSON.parse(await readFile(state.resolvePath(STATE_FILE), 'utf8')) as DemoState;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

async function writeDemoState(state: StateFolder, demoState: DemoState): Promise<void> {
  await writeFile(state.resolvePath(STATE_FILE), JSON.stringify(demoState));
}

/**
 * Creates the store, the keys and the configuration. The paths in the configuration are relative, so the
 * folder can be moved.
 */
async function createStoreKeysAndConfig(
  state: StateFolder,
  fleet: DemoFleet,
  ports: DemoState['ports'],
): Promise<OwnStore> {
  const defaultStore = await openOrCreateDefaultStore(state);
  const toRelativePath = (file: string | undefined): string | undefined =>
    file && path.relative(state.path, file);
  const writerKeyFile = toRelativePath(defaultStore.writerKeyFile);
  const identityFile = toRelativePath(defaultStore.identityFile);
  const definitionKeyFiles = await readOrCreateDefinitionKeys(state, defaultStore);
  const adminKey = newApiKey('demo');
  const readerKey = newApiKey('demo-reader');
  await writeSecretFile(state.resolvePath(ADMIN), `${adminKey.token}\n`);
  await writeSecretFile(state.resolvePath(READER), `${readerKey.token}\n`);
  const sharedStoreSettings = { writerKeyFile, identityFile, retention: RETENTION };
  // No storage writer serves the archive, so its replication lags.
  const replicas = [
    'second-site',
    ...(fleet.some(([, { lagsInArchive }]) => lagsInArchive) ? ['archive'] : []),
  ];
  const config: ConfigurationInput = {
    stores: {
      main: { url: 'store', ...sharedStoreSettings, replicateTo: replicas },
      ...Object.fromEntries(replicas.map((name) => [name, { url: name, ...sharedStoreSettings }])),
    },
    clusters: Object.fromEntries(
      fleet.map(([name, { labels, rpo, paused, deletedNamespace }]) => [
        name,
        {
          store: 'main',
          endpoints: listEndpoints(ports[name]!),
          labels,
          rpo,
          fullEvery: '1d',
          ...(deletedNamespace !== undefined && { follow: '10s' }),
          schedule: { cron: `${MINUTE} * * * *`, ...(paused && { paused }) },
        },
      ]),
    ),
    workers: { storage: { stores: ['main', 'second-site'] }, drill: { stores: ['main'] } },
    api: {
      keys: [
        { name: 'demo', role: ['admin', 'reader'], hash: adminKey.hash, showSecrets: true },
        { name: 'demo-reader', role: 'reader', hash: readerKey.hash, showSecrets: true },
      ],
    },
    definitions: {
      signingKeyFile: toRelativePath(definitionKeyFiles.signingKeyFile),
      publicKeyFile: toRelativePath(definitionKeyFiles.publicKeyFile),
    },
  };
  // JSON is valid YAML.
  await writeFile(state.resolvePath(CONFIG), `${JSON.stringify(config, undefined, 2)}\n`);
  return defaultStore;
}

/** Requests a backup of each of the given clusters that is not paused, and returns the welcome text. */
async function startBackupsAndFormatWelcome(
  state: StateFolder,
  address: string,
  fleet: DemoFleet,
): Promise<string> {
  const [adminKey, readerKey] = await Promise.all(
    [ADMIN, READER].map(async (name) => (await readFile(state.resolvePath(name), 'utf8')).trim()),
  );
  for (const [name, { paused }] of fleet) {
    if (paused === true) continue;
    const url = `${address}/v1/clusters/${name}/backups`;
    await fetch(url, { method: 'POST', headers: { authorization: `Bearer ${adminKey!}` } });
  }
  return [
    'This is a demo. Its clusters run on this machine, and all its data is in',
    `${state.path}. Delete that folder when you are done.`,
    '',
    `Open ${address} and sign in with one of these keys.`,
    'The administrator can do everything:',
    '',
    `  ${adminKey!}`,
    '',
    'The reader can browse backups and restore objects, but cannot change anything:',
    '',
    `  ${readerKey!}`,
    '\n',
  ].join('\n');
}
