import path from 'node:path';
import { suggestClosestName } from '@etcd-kloset/errors';
import { keepsNothing } from '@etcd-kloset/kloset';
import { isFrozenClass } from '@etcd-kloset/storage';
import { detectStoreKind } from './schema/stores-schema.ts';
import { toRetentionRules } from '@etcd-kloset/kloset/policy-settings';
import { findMissingEndpointsMessage, NEEDS_PROOF } from './cluster-definition.ts';
import { isInsideFolder } from './file-paths.ts';
import { bracedPrefix } from '@etcd-kloset/jobs/internal';
import { type Finding } from './problems/validation-messages.ts';
import { type FileConfiguration } from './schema/file-schema.ts';
import { type RetentionInFile } from './schema/retention-schema.ts';
import { DEFAULT_QUEUE, findWebhookMistakes, getWebhookFilesBySetting } from './schema/webhooks-schema.ts';
import { listRoles } from './principal.ts';

/** The sections that passed their own schema validation. */
export type ValidSections = Partial<FileConfiguration>;

/** Raw entries, whether valid or not. */
type RawEntries = Readonly<Record<string, unknown>>;

interface AcrossOptions {
  /** The folder against which relative paths are resolved. */
  readonly folder: string;
  readonly stores: RawEntries;
  readonly clusters: RawEntries;
}

/** Finds conflicts between settings that are each valid alone. */
export function checkConsistency(
  validSections: ValidSections,
  { folder: baseFolder, stores, clusters }: AcrossOptions,
): Finding[] {
  const storeNames = Object.keys(stores);
  return [
    ...checkRedis(validSections),
    ...checkDuplicateStoreUrls(validSections),
    ...checkStoreCredentials(validSections),
    ...checkReplication(validSections, storeNames),
    ...checkSourcesNotInColdStorage(validSections),
    ...checkClusterStoresExist(clusters, storeNames),
    ...checkClusters(validSections),
    ...checkStagingLimits(validSections, storeNames.length),
    ...checkWorkerStoresExist(validSections, storeNames),
    ...checkRequiredStoresExist(validSections, storeNames),
    ...checkDuplicateNames(validSections),
    ...checkJoinKeys(validSections, storeNames),
    ...checkWebhooks(validSections),
    ...checkReaderRestrictions(validSections),
    ...checkOpenIdHasPublicUrl(validSections),
    ...checkSecretsOutsideSharedFolder(validSections, baseFolder),
    ...checkControllerRuleClusters(validSections),
  ];
}

function checkRedis({ redis }: ValidSections): Finding[] {
  if (redis === undefined) return [];
  const { tls, url, urlFile } = redis;
  const findings = checkCertificateKeyPair(['redis', 'tls'], tls);
  if (url !== undefined && urlFile !== undefined)
    findings.push({
      path: ['redis', 'urlFile'],
      message: 'conflicts with redis.url: give only one of them.',
    });
  // A URL from urlFile is checked when the file is read.
  if (tls !== undefined && urlFile === undefined && !/^rediss[:+]/i.test(url ?? ''))
    findings.push({
      path: ['redis', 'tls'],
      message: 'applies only to a Redis URL that begins with rediss://.',
    });
  return findings;
}

function checkCertificateKeyPair(
  path: Finding['path'],
  tls: { readonly certFile?: string | undefined; readonly keyFile?: string | undefined } | undefined,
): Finding[] {
  return tls === undefined || (tls.certFile === undefined) === (tls.keyFile === undefined)
    ? []
    : [{ path, message: 'needs both certFile and keyFile, or neither.' }];
}

function checkDuplicateStoreUrls({ stores = {} }: ValidSections): Finding[] {
  const storeNameByUrl = new Map<string, string>();
  return Object.entries(stores).flatMap(([name, { url }]) => {
    const storeNameWithSameUrl = storeNameByUrl.get(url);
    if (storeNameWithSameUrl === undefined) storeNameByUrl.set(url, name);
    return storeNameWithSameUrl === undefined
      ? []
      : [
          {
            path: ['stores', name, 'url'],
            message: `is also the URL of the store ${storeNameWithSameUrl}: configure each store once.`,
          },
        ];
  });
}

const S3_KEYS = ['accessKeyId', 'secretAccessKey'] as const;

function checkStoreCredentials({ stores = {} }: ValidSections): Finding[] {
  return Object.entries(stores).flatMap(([name, { url, s3, sftp, azblob }]) => {
    const buildSettingPath = (...keys: string[]) => ['stores', name, ...keys];
    const findings: Finding[] = [];
    for (const [kind, credentialSettings] of Object.entries({ s3, sftp, azblob })) {
      if (credentialSettings !== undefined && detectStoreKind(url) !== kind)
        findings.push({
          path: buildSettingPath(kind),
          message: `applies only to a store whose URL begins with ${kind}://.`,
        });
    }
    if (azblob !== undefined && Object.keys(azblob).length !== 1) {
      findings.push({
        path: buildSettingPath('azblob'),
        message: 'needs one of accountKeyFile, sasTokenFile and connectionStringFile.',
      });
    }
    if (s3 === undefined) return findings;
    const fileSettingCount = S3_KEYS.filter((key) => s3[`${key}File`] !== undefined).length;
    const envSettingCount = S3_KEYS.filter((key) => s3[`${key}Env`] !== undefined).length;
    if (
      !(fileSettingCount === 2 && envSettingCount === 0) &&
      !(fileSettingCount === 0 && envSettingCount === 2)
    ) {
      findings.push({
        path: buildSettingPath('s3'),
        message: 'needs accessKeyIdFile and secretAccessKeyFile, or accessKeyIdEnv and secretAccessKeyEnv.',
      });
    } else if ((fileSettingCount === 2 ? s3.sessionTokenEnv : s3.sessionTokenFile) !== undefined) {
      findings.push({
        path: buildSettingPath('s3'),
        message:
          'mixes files and environment variables: give the keys and the session token in the same way.',
      });
    }
    return findings;
  });
}

function checkReplication({ stores = {} }: ValidSections, names: readonly string[]): Finding[] {
  return Object.entries(stores).flatMap(([name, { replicateTo = [] }]) =>
    replicateTo.flatMap((target, index): Finding[] => {
      const path = ['stores', name, 'replicateTo', index];
      if (target === name) return [{ path, message: 'is the store itself.' }];
      if (replicateTo.indexOf(target) < index) return [{ path, message: 'is listed twice.' }];
      return names.includes(target) ? [] : [{ path, message: describeUnknownStore(names, target) }];
    }),
  );
}

/**
 * Replication reads a snapshot's chunks right after the backup, so a source cannot write them to cold
 * storage.
 */
function checkSourcesNotInColdStorage({ stores = {} }: ValidSections): Finding[] {
  return Object.entries(stores).flatMap(([name, { url, replicateTo }]) => {
    const { protocol, searchParams } = new URL(URL.canParse(url) ? url : 'file:///');
    const chunkClass = searchParams.get('chunk-class');
    // Azure tier names are case-insensitive.
    const isFrozen =
      isFrozenClass(chunkClass ?? undefined) ||
      (protocol === 'azblob:' && /^archive$/i.test(chunkClass ?? ''));
    return replicateTo === undefined || !isFrozen
      ? []
      : [
          {
            path: ['stores', name, 'replicateTo'],
            message: `cannot read the source: chunk-class=${chunkClass} writes the chunks of this store to cold storage. Set chunk-class on a replication target instead.`,
          },
        ];
  });
}

function checkClusterStoresExist(clusters: RawEntries, stores: readonly string[]): Finding[] {
  return Object.entries(clusters).flatMap(([name, cluster]) => {
    const store =
      typeof cluster === 'object' && cluster !== null && 'store' in cluster ? cluster.store : undefined;
    return typeof store !== 'string' || stores.includes(store)
      ? []
      : [{ path: ['clusters', name, 'store'], message: describeUnknownStore(stores, store) }];
  });
}

function checkClusters({ clusters = {} }: ValidSections): Finding[] {
  return Object.entries(clusters).flatMap(([name, cluster]) => {
    const buildSettingPath = (...keys: string[]) => ['clusters', name, ...keys];
    const { tls, auth, proof, fullEvery } = cluster;
    const findings = checkCertificateKeyPair(buildSettingPath('tls'), tls);
    if (auth !== undefined && (auth.passwordFile === undefined) === (auth.passwordEnv === undefined)) {
      findings.push({
        path: buildSettingPath('auth'),
        message: 'needs one of passwordFile and passwordEnv.',
      });
    }
    if (fullEvery !== undefined && proof !== 'all')
      findings.push({ path: buildSettingPath('fullEvery'), message: NEEDS_PROOF });
    const message = findMissingEndpointsMessage(cluster);
    if (message !== undefined) findings.push({ path: buildSettingPath('endpoints'), message });
    return findings;
  });
}

/** Finds retention policies that keep nothing, which would leave only the newest snapshot. */
export function findPoliciesThatKeepNothing({ stores = {}, clusters = {} }: ValidSections): Finding[] {
  const settingPathsAndPolicies: [Finding['path'], RetentionInFile | undefined][] = [
    ...Object.entries(stores).flatMap(
      ([name, { retention, retentionFor = [] }]): typeof settingPathsAndPolicies => [
        [['stores', name, 'retention'], retention],
        ...retentionFor.map(({ labels: _, ...rules }, index): (typeof settingPathsAndPolicies)[number] => [
          ['stores', name, 'retentionFor', index],
          rules,
        ]),
      ],
    ),
    ...Object.entries(clusters).map(([name, { retention }]): (typeof settingPathsAndPolicies)[number] => [
      ['clusters', name, 'retention'],
      retention,
    ]),
  ];
  const message = 'keeps nothing. Add a rule such as keepDaily: 7, or omit it to keep everything.';
  return settingPathsAndPolicies.flatMap(([path, rules]) =>
    rules === undefined || !keepsNothing(toRetentionRules(rules)) ? [] : [{ path, message }],
  );
}

function checkStagingLimits({ limits }: ValidSections, storeCount: number): Finding[] {
  if (limits === undefined) return [];
  const {
    stagingBytes: totalBytes,
    stagingBytesPerStore: bytesPerStore,
    stagingBytesPerBackup: bytesPerBackup,
  } = limits;
  const findings: Finding[] = [];
  const buildExceedsLimitFinding = (key: string, exceededSetting: string): Finding => ({
    path: ['limits', key],
    message: `is more than ${exceededSetting}: the limit per backup must not exceed the limit per store, and neither may exceed the total.`,
  });
  if (bytesPerStore !== undefined && bytesPerStore > totalBytes)
    findings.push(buildExceedsLimitFinding('stagingBytesPerStore', 'limits.stagingBytes'));
  if (bytesPerBackup !== undefined && bytesPerBackup > totalBytes)
    findings.push(buildExceedsLimitFinding('stagingBytesPerBackup', 'limits.stagingBytes'));
  else if (bytesPerBackup !== undefined && bytesPerStore !== undefined && bytesPerBackup > bytesPerStore) {
    findings.push(buildExceedsLimitFinding('stagingBytesPerBackup', 'limits.stagingBytesPerStore'));
  }
  const defaultBytesPerStore = Math.floor(totalBytes / Math.max(1, storeCount));
  const minBytesPerStore = bytesPerBackup ?? LEAST_SHARE;
  if (
    bytesPerStore === undefined &&
    bytesPerBackup !== undefined &&
    bytesPerBackup <= totalBytes &&
    bytesPerBackup > defaultBytesPerStore
  ) {
    findings.push({
      path: ['limits', 'stagingBytesPerBackup'],
      message: `is more than limits.stagingBytes divided by the ${storeCount} stores: raise limits.stagingBytes to ${formatMebibytes(minBytesPerStore * storeCount)}, or set limits.stagingBytesPerStore.`,
    });
  } else if (bytesPerStore === undefined && defaultBytesPerStore < LEAST_SHARE) {
    findings.push({
      path: ['limits', 'stagingBytes'],
      message: `is too little for ${storeCount} stores, each of which needs 32MiB: raise it to ${formatMebibytes(LEAST_SHARE * storeCount)}, or set limits.stagingBytesPerStore.`,
    });
  }
  if (limits.stagingExpiry <= limits.storeOutage) {
    findings.push({
      path: ['limits', 'stagingExpiry'],
      message: 'is not longer than limits.storeOutage: staged chunks would expire during a store outage.',
    });
  }
  return findings;
}

const LEAST_SHARE = 32 * 2 ** 20;

function formatMebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)}MiB`;
}

function checkWorkerStoresExist({ workers }: ValidSections, stores: readonly string[]): Finding[] {
  if (workers === undefined) return [];
  return (['snapshot', 'storage', 'maintenance', 'drill'] as const).flatMap((kind) =>
    (workers[kind].stores ?? []).flatMap((store, index) =>
      stores.includes(store)
        ? []
        : [{ path: ['workers', kind, 'stores', index], message: describeUnknownStore(stores, store) }],
    ),
  );
}

/**
 * Checks the cluster names in controller rules. Store names are left to the API, because the controller may
 * have its own file.
 */
function checkControllerRuleClusters({ controller }: ValidSections): Finding[] {
  const knownClusters = Object.keys(controller?.clusters ?? {});
  return (controller?.rules ?? []).flatMap(({ clusters = [] }, ruleIndex) =>
    clusters.flatMap((cluster, index) =>
      knownClusters.includes(cluster)
        ? []
        : [
            {
              path: ['controller', 'rules', ruleIndex, 'clusters', index],
              message: 'is not a name in controller.clusters.',
            },
          ],
    ),
  );
}

function checkRequiredStoresExist({ ops }: ValidSections, stores: readonly string[]): Finding[] {
  return (ops?.requiredStores ?? []).flatMap((store, index) =>
    stores.includes(store)
      ? []
      : [{ path: ['ops', 'requiredStores', index], message: describeUnknownStore(stores, store) }],
  );
}

function checkDuplicateNames({ api, webhooks = [] }: ValidSections): Finding[] {
  const apiKeys = api?.keys ?? [];
  return [
    ...findDuplicateIndexes(apiKeys.map(({ name }) => name)).map((index) => ({
      path: ['api', 'keys', index, 'name'],
      message: 'is already used by another API key.',
    })),
    ...findDuplicateIndexes(apiKeys.map(({ hash }) => hash)).map((index) => ({
      path: ['api', 'keys', index, 'hash'],
      message: 'is also the hash of another key.',
    })),
    ...findDuplicateIndexes((api?.openid?.groups ?? []).map(({ group }) => group)).map((index) => ({
      path: ['api', 'openid', 'groups', index, 'group'],
      message: 'is listed twice.',
    })),
    ...findDuplicateIndexes(webhooks.map(({ name }) => name)).map((index) => ({
      path: ['webhooks', index, 'name'],
      message: 'is already used by another webhook.',
    })),
  ];
}

function checkWebhooks({ webhooks = [], redis }: ValidSections): Finding[] {
  const queuePlaces = webhooks.map(({ name, format, url, urlFile, queue = DEFAULT_QUEUE }, index) =>
    JSON.stringify(format === 'bullmq' ? [url ?? urlFile, queue.prefix, queue.name ?? name] : index),
  );
  return [
    ...webhooks.flatMap((webhook, index) =>
      findWebhookMistakes(webhook).map(([key, message]) => ({ path: ['webhooks', index, key], message })),
    ),
    ...findDuplicateIndexes(queuePlaces).map((index) => ({
      path: ['webhooks', index, 'queue'],
      message: 'is also the queue of another webhook, whose events its consumers would see.',
    })),
    ...webhooks.flatMap(({ queue }, index) =>
      redis !== undefined && queue?.prefix.startsWith(bracedPrefix(redis.prefix)) === true
        ? {
            path: ['webhooks', index, 'queue', 'prefix'],
            message: 'is the prefix of the services’ own keys.',
          }
        : [],
    ),
  ];
}

/**
 * Reader restrictions are rejected where they would not hold, because operators can download whole snapshots.
 */
function checkReaderRestrictions({ api }: ValidSections): Finding[] {
  const keyAndGroupListsWithPaths = [
    [['api', 'keys'], api?.keys],
    [['api', 'openid', 'groups'], api?.openid?.groups],
  ] as const;
  return keyAndGroupListsWithPaths.flatMap(([path, entries = []]) =>
    entries.flatMap((entry, index) => {
      const roles = listRoles(entry);
      const createFinding = (name: string, message: string): Finding[] => [
        { path: [...path, index, name], message },
      ];
      if (!roles.includes('reader'))
        return (['keyPrefixes', 'showSecrets'] as const).flatMap((name) =>
          entry[name] === undefined ? [] : createFinding(name, 'is for the role reader only.'),
        );
      const canDownload = roles.includes('operator') || roles.includes('admin');
      return canDownload && entry.keyPrefixes !== undefined
        ? createFinding(
            'keyPrefixes',
            'cannot limit an operator or an admin, who can download whole snapshots.',
          )
        : [];
    }),
  );
}

function checkJoinKeys({ api }: ValidSections, stores: readonly string[]): Finding[] {
  if (api === undefined) return [];
  return api.joinKeys.flatMap(({ name, hash, store, image }, index) => {
    const otherKeys = [...api.keys, ...api.joinKeys.slice(0, index)];
    const messageBySetting = {
      name: otherKeys.some((key) => key.name === name) && 'is already used by another key.',
      hash: otherKeys.some((key) => key.hash === hash) && 'is also the hash of another key.',
      store: !stores.includes(store) && describeUnknownStore(stores, store),
      image: image === undefined && 'is missing: name the image of etcd-kloset that the clusters pull.',
    };
    const path = ['api', 'joinKeys', index];
    return [
      ...Object.entries(messageBySetting).flatMap(([setting, message]) =>
        message === false ? [] : { path: [...path, setting], message },
      ),
      ...(api.publicUrl === undefined
        ? [{ path, message: 'needs api.publicUrl, the address at which the clusters reach the API.' }]
        : []),
    ];
  });
}

function checkOpenIdHasPublicUrl({ api }: ValidSections): Finding[] {
  if (api?.openid === undefined || api.publicUrl !== undefined) return [];
  const message = 'needs api.publicUrl: the provider redirects users there, to /v1/session/openid/callback.';
  return [{ path: ['api', 'openid'], message }];
}

/** The indexes of the names that already appeared earlier in the list. */
function findDuplicateIndexes(names: readonly string[]): number[] {
  return names.flatMap((name, index) => (names.indexOf(name) < index ? [index] : []));
}

/**
 * No service secret may be inside `secrets.folder`. Anyone who registers a cluster could name it as a
 * password and send it to their own server.
 */
function checkSecretsOutsideSharedFolder(
  { api, definitions: definitionKeyFiles, redis, secrets, stores = {}, webhooks = [] }: ValidSections,
  baseFolder: string,
): Finding[] {
  if (secrets === undefined) return [];
  const secretsFolder = path.resolve(baseFolder, secrets.folder);
  const settingPathsAndSecretFiles: [Finding['path'], string | undefined][] = [
    [['redis', 'urlFile'], redis?.urlFile],
    [['redis', 'tls', 'keyFile'], redis?.tls?.keyFile],
    [['definitions', 'signingKeyFile'], definitionKeyFiles?.signingKeyFile],
    [['definitions', 'credentialsKeyFile'], definitionKeyFiles?.credentialsKeyFile],
    [['api', 'tls', 'signingKeyFile'], api?.tls?.signingKeyFile],
    [['api', 'openid', 'clientSecretFile'], api?.openid?.clientSecretFile],
    ...Object.entries(stores).flatMap(([name, store]) =>
      (['writerKeyFile', 'maintenanceKeyFile', 'identityFile', 'passphraseFile'] as const).map(
        (key): (typeof settingPathsAndSecretFiles)[number] => [['stores', name, key], store[key]],
      ),
    ),
    ...Object.entries(stores).flatMap(([name, { s3 = {}, sftp = {}, azblob = {} }]) =>
      [
        ...listCredentialFiles('s3', s3),
        ...listCredentialFiles('sftp', sftp),
        ...listCredentialFiles('azblob', azblob),
      ].map(([kind, key, file]): (typeof settingPathsAndSecretFiles)[number] => [
        ['stores', name, kind, key],
        file,
      ]),
    ),
    ...webhooks.flatMap((webhook, index) =>
      Object.entries(getWebhookFilesBySetting(webhook)).map(
        ([key, file]): (typeof settingPathsAndSecretFiles)[number] => [
          ['webhooks', index, ...key.split('.')],
          file,
        ],
      ),
    ),
  ];
  return settingPathsAndSecretFiles.flatMap(([settingPath, file]) =>
    file !== undefined && isInsideFolder(path.resolve(baseFolder, file), secretsFolder)
      ? [
          {
            path: settingPath,
            message:
              'is below secrets.folder, where any cluster registered through the API could use it as a password file. Move the file elsewhere.',
          },
        ]
      : [],
  );
}

function listCredentialFiles(kind: 's3' | 'sftp' | 'azblob', section: object): [string, string, string][] {
  return Object.entries(section).flatMap(([key, value]: [string, unknown]): [string, string, string][] =>
    key.endsWith('File') && typeof value === 'string' ? [[kind, key, value]] : [],
  );
}

function describeUnknownStore(names: readonly string[], givenName: string): string {
  if (names.length === 0)
    return 'names a store, but no stores are configured: add the store to the stores section.';
  const suggestion = suggestClosestName(givenName, names);
  return suggestion === undefined
    ? `is not a configured store; the stores are ${names.join(', ')}.`
    : `is not a configured store. Did you mean ${suggestion}?`;
}
