// Generated from the command line's definitions by `npx node apps/cli/src/reference/publish.ts`. Do not edit.

export type CommandName = keyof CommandOptions;

type Flags<Name extends string> = { readonly [Key in Name]?: boolean | undefined };
type Values<Name extends string> = { readonly [Key in Name]?: string | number | undefined };
type Lists<Name extends string> = { readonly [Key in Name]?: string | readonly string[] | undefined };

export interface CommandArguments {
  setup: readonly [];
  init: readonly [string?];
  backup: readonly [];
  follow: readonly [];
  import: readonly [string];
  revert: readonly [string?];
  restore: readonly [string?, string?];
  recover: readonly [string?];
  'write-back': readonly [string, ...string[]];
  drill: readonly [string?];
  snapshots: readonly [];
  show: readonly [string];
  ls: readonly [string, string?];
  get: readonly [string, ...string[]];
  find: readonly [string, string, string?];
  export: readonly [string, string?];
  diff: readonly [string, string, string?];
  log: readonly [string];
  'restore-points': readonly [string?];
  status: readonly [];
  confirm: readonly [...string[]];
  audit: readonly [];
  check: readonly [];
  repair: readonly [];
  copy: readonly [...string[]];
  forget: readonly [...string[]];
  prune: readonly [];
  pin: readonly [string];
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
  'locks list': readonly [];
  'locks extend': readonly [];
  'clusters add': readonly [];
  'clusters list': readonly [];
  'clusters remove': readonly [];
  'services check': readonly [string?];
  'services notify': readonly [string?];
  'services api-key': readonly [];
  'services signing-key': readonly [];
  'services sign': readonly [];
  completion: readonly [string];
}

// prettier-ignore
export interface CommandOptions {
  'setup':
    & Flags<'allowDelete' | 'retentionOnly' | 'printPolicy' | 'check' | 'remove' | 'yes' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'secondStore' | 'cacert' | 'cert' | 'key' | 'user' | 'passwordFile' | 'heartbeat' | 'notify' | 'interval' | 'hostCredentials' | 'keepHourly' | 'keepDaily' | 'keepWeekly' | 'keepMonthly' | 'keepYearly' | 'writeJoinFile' | 'join' | 'member' | 'sshProgram' | 'keyCommand' | 'storeId'>
    & Lists<'ssh' | 'endpoints' | 'keyFile' | 'passphraseFile'>;
  'init':
    & Flags<'classic' | 'json' | 'quiet'>
    & Values<'copyKeysFrom' | 'store' | 'retryTimeout' | 'asOf'>
    & Lists<'recipient' | 'passphraseFile' | 'generateIdentity'>;
  'backup':
    & Flags<'insecureSkipTlsVerify' | 'insecureTransport' | 'onlyEndpoints' | 'verifyChangeLog' | 'requireProof' | 'scheduled' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacert' | 'cert' | 'key' | 'tlsServerName' | 'user' | 'password' | 'passwordFile' | 'dialTimeout' | 'commandTimeout' | 'hashTimeout' | 'stallTimeout' | 'attachPreset' | 'attachRoot' | 'proof' | 'fullEvery' | 'keepFor' | 'spoolDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'endpoints' | 'label' | 'attach' | 'keyFile' | 'passphraseFile'>;
  'follow':
    & Flags<'insecureSkipTlsVerify' | 'insecureTransport' | 'onlyEndpoints' | 'cache' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacert' | 'cert' | 'key' | 'tlsServerName' | 'user' | 'password' | 'passwordFile' | 'dialTimeout' | 'commandTimeout' | 'hashTimeout' | 'stallTimeout' | 'interval' | 'hashInterval' | 'attachPreset' | 'attachRoot' | 'proof' | 'spoolDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'endpoints' | 'label' | 'attach' | 'keyFile' | 'passphraseFile'>;
  'import':
    & Flags<'skipHashCheck' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'time' | 'timeZone' | 'attachPreset' | 'attachRoot' | 'spoolDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'label' | 'attach' | 'keyFile' | 'passphraseFile'>;
  'revert':
    & Flags<'list' | 'overwriteConflicts' | 'deleteCreated' | 'dryRun' | 'diff' | 'yes' | 'cache' | 'json' | 'quiet'>
    & Values<'since' | 'until' | 'wait' | 'kubeconfig' | 'context' | 'store' | 'retryTimeout' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'scope' | 'namespace' | 'kind' | 'label' | 'name' | 'by' | 'recreate' | 'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'restore':
    & Flags<'allowRetiredKeys' | 'prefix' | 'markCompacted' | 'allowIncomplete' | 'cache' | 'thawPlan' | 'thawWait' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'revision' | 'time' | 'output' | 'dataDir' | 'walDir' | 'attachments' | 'name' | 'initialCluster' | 'initialClusterToken' | 'initialAdvertisePeerUrls' | 'bumpRevision' | 'etcdutl' | 'cacheDir' | 'thaw' | 'thawDays' | 'thawPrices' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'recover':
    & Flags<'allowRetiredKeys' | 'rehearse' | 'dryRun' | 'check' | 'requireChecks' | 'fromMember' | 'restoreManifests' | 'undo' | 'yes' | 'otherCluster' | 'acceptDataLoss' | 'dropOtherMembers' | 'keepLeases' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'revision' | 'time' | 'checkTimeout' | 'sshProgram' | 'recoveryPlan' | 'distribution' | 'member' | 'name' | 'initialCluster' | 'initialAdvertisePeerUrls' | 'dataDir' | 'walDir' | 'bumpRevision' | 'etcdutl' | 'hostRoot' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'ssh' | 'apiServers' | 'rejoin' | 'keyFile' | 'passphraseFile'>;
  'write-back':
    & Flags<'prefix' | 'overwrite' | 'deleteExtra' | 'withLeases' | 'makePermanent' | 'dryRun' | 'yes' | 'bypassApiServer' | 'insecureSkipTlsVerify' | 'insecureTransport' | 'onlyEndpoints' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet'>
    & Values<'resume' | 'targetCluster' | 'encryptionConfig' | 'cacert' | 'cert' | 'key' | 'tlsServerName' | 'user' | 'password' | 'passwordFile' | 'dialTimeout' | 'commandTimeout' | 'hashTimeout' | 'stallTimeout' | 'spoolDir' | 'store' | 'retryTimeout' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'endpoints' | 'keyFile' | 'passphraseFile'>;
  'drill':
    & Flags<'allowRetiredKeys' | 'record' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'revision' | 'time' | 'etcd' | 'etcdutl' | 'probe' | 'probeTimeout' | 'tempDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'snapshots':
    & Flags<'allowRetiredKeys' | 'forgotten' | 'sizes' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'label' | 'keyFile' | 'passphraseFile'>;
  'show':
    & Flags<'allowRetiredKeys' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'ls':
    & Flags<'recursive' | 'long' | 'prefix' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet' | 'allowRetiredKeys'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId' | 'asOf'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'get':
    & Flags<'manifest' | 'allVersions' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet' | 'allowRetiredKeys'>
    & Values<'format' | 'namespace' | 'store' | 'retryTimeout' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId' | 'asOf'>
    & Lists<'recreate' | 'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'find':
    & Flags<'values' | 'ignoreCase' | 'prefix' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet' | 'allowRetiredKeys'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId' | 'asOf'>
    & Lists<'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'export':
    & Flags<'all' | 'prefix' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet' | 'allowRetiredKeys'>
    & Values<'output' | 'store' | 'retryTimeout' | 'cluster' | 'revision' | 'time' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId' | 'asOf'>
    & Lists<'recreate' | 'namespace' | 'kind' | 'label' | 'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'diff':
    & Flags<'summary' | 'includeNoise' | 'showSecrets' | 'prefix' | 'allowRetiredKeys' | 'insecureSkipTlsVerify' | 'insecureTransport' | 'onlyEndpoints' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet'>
    & Values<'revision' | 'time' | 'namespace' | 'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'cacert' | 'cert' | 'key' | 'tlsServerName' | 'user' | 'password' | 'passwordFile' | 'dialTimeout' | 'commandTimeout' | 'hashTimeout' | 'stallTimeout' | 'spoolDir' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'encryptionConfig' | 'endpoints' | 'keyFile' | 'passphraseFile'>;
  'log':
    & Flags<'includeNoise' | 'showSecrets' | 'allowRetiredKeys' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet'>
    & Values<'namespace' | 'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'spoolDir' | 'thaw' | 'thawDays' | 'thawPrices' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'encryptionConfig' | 'keyFile' | 'passphraseFile'>;
  'restore-points':
    & Flags<'allowRetiredKeys' | 'prefix' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'at' | 'revision' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'status':
    & Flags<'compact' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'maxAge' | 'warnAge' | 'maxLag' | 'requireDrill' | 'warnDrill' | 'textfile' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'ignoreNamespace' | 'ignorePrefix' | 'keyFile' | 'passphraseFile'>;
  'confirm':
    & Flags<'yes' | 'dryRun' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'audit':
    & Flags<'csv' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'from' | 'to' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'check':
    & Flags<'allowRetiredKeys' | 'readData' | 'quick' | 'last' | 'saveReport' | 'undelete' | 'thawPlan' | 'thawWait' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'asOf' | 'readAllWithin' | 'tempDir' | 'thaw' | 'thawDays' | 'thawPrices' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'repair':
    & Flags<'readAll' | 'yes' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'from' | 'tempDir' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'copy':
    & Flags<'allowRetiredKeys' | 'dryRun' | 'thawPlan' | 'thawWait' | 'cache' | 'json' | 'quiet'>
    & Values<'from' | 'to' | 'retryTimeout' | 'cluster' | 'asOf' | 'latest' | 'since' | 'until' | 'keyCommand' | 'storeId' | 'toStoreId' | 'thaw' | 'thawDays' | 'thawPrices' | 'spoolDir' | 'cacheDir'>
    & Lists<'keyFile' | 'passphraseFile' | 'toKeyFile' | 'toPassphraseFile'>;
  'forget':
    & Flags<'dryRun' | 'prune' | 'undo' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'keepLast' | 'keepHourly' | 'keepDaily' | 'keepWeekly' | 'keepMonthly' | 'keepYearly' | 'keepWithin' | 'timeZone' | 'backupInterval' | 'keepChangeLog' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'label' | 'ignoreNamespace' | 'ignorePrefix' | 'keyFile' | 'passphraseFile'>;
  'prune':
    & Flags<'dryRun' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'keepChangeLog' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'ignoreNamespace' | 'ignorePrefix' | 'keyFile' | 'passphraseFile'>;
  'pin':
    & Flags<'undo' | 'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'until' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'policy show':
    & Flags<'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'policy set':
    & Flags<'cache' | 'json' | 'quiet' | 'yes' | 'reset' | 'replica' | 'delegate'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'cacheDir' | 'keyCommand' | 'storeId' | 'keepLast' | 'keepHourly' | 'keepDaily' | 'keepWeekly' | 'keepMonthly' | 'keepYearly' | 'keepWithin' | 'timeZone' | 'maxAge' | 'backupInterval' | 'keepChangeLog' | 'maxKeepFor' | 'warnAge' | 'maxLag' | 'requireDrill' | 'warnDrill'>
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
    & Values<'store' | 'retryTimeout'>
    & Lists<'credential'>;
  'keys add':
    & Flags<'classic' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'keyCommand' | 'storeId'>
    & Lists<'recipient' | 'newPassphraseFile' | 'generateIdentity' | 'keyFile' | 'passphraseFile'>;
  'keys remove':
    & Flags<'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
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
  'locks list':
    & Flags<'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'locks extend':
    & Flags<'yes' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'days' | 'keyCommand' | 'storeId'>
    & Lists<'keyFile' | 'passphraseFile'>;
  'clusters add':
    & Flags<'cache' | 'json' | 'quiet'>
    & Values<'store' | 'retryTimeout' | 'cluster' | 'member' | 'sshProgram' | 'cacheDir' | 'keyCommand' | 'storeId'>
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
  'completion': Record<string, never>;
}
