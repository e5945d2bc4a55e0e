// Generated from the command line's definitions by `npm run generate`. Do not edit.

export type CommandName = keyof CommandOptions;

type Flags<Name extends string> = { readonly [Key in Name]?: boolean | undefined };
type Values<Name extends string> = { readonly [Key in Name]?: string | number | undefined };
type Lists<Name extends string> = { readonly [Key in Name]?: string | readonly string[] | undefined };

export interface CommandArguments {
  setup: readonly [];
  status: readonly [];
  snapshots: readonly [];
  'restore-points': readonly [string?];
  backup: readonly [];
  revert: readonly [string?];
  recover: readonly [string?];
  restore: readonly [string?, string?];
  confirm: readonly [...string[]];
  drill: readonly [string?];
  show: readonly [string];
  ls: readonly [string, string?];
  get: readonly [string, ...string[]];
  find: readonly [string, string, string?];
  export: readonly [string, string?];
  diff: readonly [string, string, string?];
  log: readonly [string];
  'write-back': readonly [string, ...string[]];
  import: readonly [string];
  pin: readonly [string];
  repair: readonly [];
  audit: readonly [];
  'policy show': readonly [];
  'policy set': readonly [];
  'policy reverse': readonly [];
  'keys generate': readonly [];
  'keys list': readonly [];
  'keys add': readonly [];
  'keys remove': readonly [string];
  'keys rotate': readonly [];
  'keys writer': readonly [];
  'keys maintenance': readonly [];
  'clusters add': readonly [];
  'clusters list': readonly [];
  'clusters remove': readonly [];
  'services check': readonly [string?];
  'services notify': readonly [string?];
  'services api-key': readonly [];
  'services signing-key': readonly [];
  'services sign': readonly [];
  init: readonly [string?];
  join: readonly [];
  follow: readonly [];
  copy: readonly [...string[]];
  check: readonly [];
  forget: readonly [...string[]];
  prune: readonly [];
  'locks list': readonly [];
  'locks extend': readonly [];
  completion: readonly [string];
}

// prettier-ignore
export interface CommandOptions {
  'setup':
    & Flags<'yes' | 'allowDelete' | 'retentionOnly' | 'check' | 'remove' | 'printPolicy' | 'json' | 'quiet'>
    & Values<'member' | 'sshProgram' | 'heartbeat' | 'notify' | 'hostCredentials' | 'secondStore' | 'secondStoreCredentials' | 'interval' | 'keepHourly' | 'keepDaily' | 'keepWeekly' | 'keepMonthly' | 'keepYearly' | 'cacert' | 'cert' | 'key' | 'user' | 'passwordFile' | 'writeJoinFile' | 'join' | 'store' | 'retryTimeout' | 'cluster' | 'keyCommand' | 'storeId'>
    & Lists<'ssh' | 'endpoints' | 'keyFile' | 'passphraseFile'>;
  'status':
    & Flags<'compact' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'maxAge' | 'warnAge' | 'maxLag' | 'requireDrill' | 'warnDrill' | 'textfile' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'ignoreNamespace' | 'ignorePrefix' | 'keyFile' | 'passphraseFile'>;
  'snapshots':
    & Flags<'allowRetiredKeys' | 'forgotten' | 'sizes' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'asOf' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'label' | 'keyFile' | 'passphraseFile'>;
  'restore-points':
    & Flags<'allowRetiredKeys' | 'prefix' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'asOf' | 'at' | 'revision' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'backup':
    & Flags<'insecureSkipTlsVerify' | 'insecureTransport' | 'onlyEndpoints' | 'verifyChangeLog' | 'requireProof' | 'scheduled' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'cacert' | 'cert' | 'key' | 'tlsServerName' | 'user' | 'password' | 'passwordFile' | 'dialTimeout' | 'commandTimeout' | 'hashTimeout' | 'stallTimeout' | 'attachPreset' | 'attachRoot' | 'proof' | 'fullEvery' | 'keepFor' | 'spoolDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'endpoints' | 'label' | 'attach' | 'keyFile' | 'passphraseFile'>;
  'revert':
    & Flags<'list' | 'overwriteConflicts' | 'deleteCreated' | 'dryRun' | 'diff' | 'yes' | 'cache' | 'json' | 'quiet'>
    & Values<'since' | 'until' | 'wait' | 'kubeconfig' | 'context' | 'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'scope' | 'namespace' | 'kind' | 'label' | 'name' | 'by' | 'recreate' | 'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'recover':
    & Flags<'rehearse' | 'check' | 'undo' | 'fromMember' | 'restoreManifests' | 'keepLeases' | 'dryRun' | 'yes' | 'acceptDataLoss' | 'otherCluster' | 'dropOtherMembers' | 'requireChecks' | 'allowRetiredKeys' | 'cache' | 'json' | 'quiet'>
    & Values<'sshProgram' | 'recoveryPlan' | 'name' | 'initialCluster' | 'initialAdvertisePeerUrls' | 'revision' | 'time' | 'bumpRevision' | 'checkTimeout' | 'distribution' | 'member' | 'dataDir' | 'walDir' | 'etcdutl' | 'hostRoot' | 'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'asOf' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'ssh' | 'apiServers' | 'rejoin' | 'keyFile' | 'passphraseFile'>;
  'restore':
    & Flags<'allowRetiredKeys' | 'prefix' | 'markCompacted' | 'keepLeases' | 'allowIncomplete' | 'cache' | 'thawPlan' | 'thawWait' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'asOf' | 'revision' | 'time' | 'output' | 'dataDir' | 'walDir' | 'attachments' | 'name' | 'initialCluster' | 'initialClusterToken' | 'initialAdvertisePeerUrls' | 'bumpRevision' | 'etcdutl' | 'cacheDir' | 'thaw' | 'thawDays' | 'thawPrices' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'confirm':
    & Flags<'yes' | 'dryRun' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'drill':
    & Flags<'allowRetiredKeys' | 'record' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'revision' | 'time' | 'etcd' | 'etcdutl' | 'probe' | 'probeTimeout' | 'tempDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'show':
    & Flags<'allowRetiredKeys' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'asOf' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'ls':
    & Flags<'recursive' | 'long' | 'prefix' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet' | 'allowRetiredKeys'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId' | 'asOf'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'get':
    & Flags<'manifest' | 'allVersions' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet' | 'allowRetiredKeys'>
    & Values<'format' | 'namespace' | 'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId' | 'asOf'>
    & Lists<'recreate' | 'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'find':
    & Flags<'values' | 'ignoreCase' | 'prefix' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet' | 'allowRetiredKeys'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId' | 'asOf'>
    & Lists<'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'export':
    & Flags<'all' | 'prefix' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet' | 'allowRetiredKeys'>
    & Values<'output' | 'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId' | 'asOf'>
    & Lists<'recreate' | 'namespace' | 'kind' | 'label' | 'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'diff':
    & Flags<'summary' | 'includeNoise' | 'showSecrets' | 'prefix' | 'allowRetiredKeys' | 'insecureSkipTlsVerify' | 'insecureTransport' | 'onlyEndpoints' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet'>
    & Values<'revision' | 'time' | 'namespace' | 'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'asOf' | 'cacert' | 'cert' | 'key' | 'tlsServerName' | 'user' | 'password' | 'passwordFile' | 'dialTimeout' | 'commandTimeout' | 'hashTimeout' | 'stallTimeout' | 'spoolDir' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'encryptionConfig' | 'endpoints' | 'keyFile' | 'passphraseFile'>;
  'log':
    & Flags<'includeNoise' | 'showSecrets' | 'allowRetiredKeys' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet'>
    & Values<'namespace' | 'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'asOf' | 'spoolDir' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'write-back':
    & Flags<'prefix' | 'overwrite' | 'deleteExtra' | 'withLeases' | 'makePermanent' | 'dryRun' | 'yes' | 'bypassApiServer' | 'insecureSkipTlsVerify' | 'insecureTransport' | 'onlyEndpoints' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet'>
    & Values<'resume' | 'targetCluster' | 'encryptionConfig' | 'cacert' | 'cert' | 'key' | 'tlsServerName' | 'user' | 'password' | 'passwordFile' | 'dialTimeout' | 'commandTimeout' | 'hashTimeout' | 'stallTimeout' | 'spoolDir' | 'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'endpoints' | 'keyFile' | 'passphraseFile'>;
  'import':
    & Flags<'skipHashCheck' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'time' | 'timeZone' | 'attachPreset' | 'attachRoot' | 'spoolDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'label' | 'attach' | 'keyFile' | 'passphraseFile'>;
  'pin':
    & Flags<'undo' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'until' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'repair':
    & Flags<'readAll' | 'yes' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'from' | 'tempDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'audit':
    & Flags<'csv' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'from' | 'to' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'policy show':
    & Flags<'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'policy set':
    & Flags<'cache' | 'json' | 'quiet' | 'yes' | 'reset' | 'replica' | 'delegate'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId' | 'keepLast' | 'keepHourly' | 'keepDaily' | 'keepWeekly' | 'keepMonthly' | 'keepYearly' | 'keepWithin' | 'timeZone' | 'maxAge' | 'backupInterval' | 'keepChangeLog' | 'maxKeepFor' | 'keepRetiredFor' | 'warnAge' | 'maxLag' | 'requireDrill' | 'warnDrill'>
    & Lists<'keyFile' | 'passphraseFile' | 'ignoreNamespace' | 'ignorePrefix'>;
  'policy reverse':
    & Flags<'cache' | 'json' | 'quiet' | 'yes'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'keys generate':
    & Flags<'json' | 'quiet'>
    & Values<'output'>;
  'keys list':
    & Flags<'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'storeId'>
    & Lists<'credential'>;
  'keys add':
    & Flags<'classic' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'keyCommand' | 'storeId'>
    & Lists<'recipient' | 'newPassphraseFile' | 'generateIdentity' | 'keyFile' | 'passphraseFile'>;
  'keys remove':
    & Flags<'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'overlap' | 'keyCommand' | 'storeId'>
    & Lists<'recipient' | 'newPassphraseFile' | 'keyFile' | 'passphraseFile'>;
  'keys rotate':
    & Flags<'classic' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'overlap' | 'keyCommand' | 'storeId'>
    & Lists<'revoke' | 'recipient' | 'newPassphraseFile' | 'generateIdentity' | 'keyFile' | 'passphraseFile'>;
  'keys writer':
    & Flags<'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'output' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'keys maintenance':
    & Flags<'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'output' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'clusters add':
    & Flags<'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'api' | 'apiKeyFile' | 'cluster' | 'member' | 'sshProgram' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'ssh' | 'apiServers' | 'keyFile' | 'passphraseFile'>;
  'clusters list':
    & Flags<'json' | 'quiet'>;
  'clusters remove':
    & Flags<'json' | 'quiet'>
    & Values<'cluster' | 'storeId'>;
  'services check':
    & Flags<'connect' | 'json' | 'quiet'>
    & Values<'config'>;
  'services notify':
    & Flags<'json' | 'quiet'>
    & Values<'config'>;
  'services api-key':
    & Flags<'showSecrets' | 'json' | 'quiet'>
    & Values<'name' | 'secretsFolder'>
    & Lists<'role' | 'label' | 'keyPrefix'>;
  'services signing-key':
    & Flags<'json' | 'quiet'>
    & Values<'output'>;
  'services sign':
    & Flags<'yes' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'signingKeyFile' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'init':
    & Flags<'classic' | 'json' | 'quiet'>
    & Values<'copyKeysFrom' | 'store' | 'retryTimeout' | 'asOf'>
    & Lists<'recipient' | 'passphraseFile' | 'generateIdentity'>;
  'join':
    & Flags<'quiet'>
    & Values<'cluster' | 'hostRoot' | 'api' | 'apiKeyFile' | 'hostFilesKey' | 'readyFile'>;
  'follow':
    & Flags<'insecureSkipTlsVerify' | 'insecureTransport' | 'onlyEndpoints' | 'cache' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacert' | 'cert' | 'key' | 'tlsServerName' | 'user' | 'password' | 'passwordFile' | 'dialTimeout' | 'commandTimeout' | 'hashTimeout' | 'stallTimeout' | 'interval' | 'hashInterval' | 'attachPreset' | 'attachRoot' | 'proof' | 'spoolDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'endpoints' | 'label' | 'attach' | 'keyFile' | 'passphraseFile'>;
  'copy':
    & Flags<'allowRetiredKeys' | 'dryRun' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet'>
    & Values<'from' | 'to' | 'retryTimeout' | 'cluster' | 'asOf' | 'latest' | 'since' | 'until' | 'keyCommand' | 'storeId' | 'toStoreId' | 'thaw' | 'thawDays' | 'thawPrices' | 'spoolDir' | 'cacheDir'>
    & Lists<'keyFile' | 'passphraseFile' | 'toKeyFile' | 'toPassphraseFile'>;
  'check':
    & Flags<'allowRetiredKeys' | 'readData' | 'quick' | 'last' | 'saveReport' | 'undelete' | 'thawPlan' | 'thawWait' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'readAllWithin' | 'tempDir' | 'thaw' | 'thawDays' | 'thawPrices' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'forget':
    & Flags<'dryRun' | 'prune' | 'undo' | 'yes' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'keepLast' | 'keepHourly' | 'keepDaily' | 'keepWeekly' | 'keepMonthly' | 'keepYearly' | 'keepWithin' | 'timeZone' | 'backupInterval' | 'keepChangeLog' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'label' | 'ignoreNamespace' | 'ignorePrefix' | 'keyFile' | 'passphraseFile'>;
  'prune':
    & Flags<'dryRun' | 'yes' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'keepChangeLog' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'ignoreNamespace' | 'ignorePrefix' | 'keyFile' | 'passphraseFile'>;
  'locks list':
    & Flags<'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'locks extend':
    & Flags<'yes' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'days' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'completion': Record<string, never>;
}
