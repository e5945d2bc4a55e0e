import path from 'node:path';
import { hasRole } from './authorize.ts';
import { type Principal } from '../config/principal.ts';
import { type Configuration } from '../config/configuration.ts';
import { memoizeUntilInputChanges } from '../config/live-configuration.ts';
import { getWebhookFilesBySetting } from '../config/schema/webhooks-schema.ts';

/**
 * Hides the paths of secret files, which reveal how a machine is set up. Errors, jobs and events can contain
 * such paths. For anyone but administrators, each path is replaced with the name of its setting.
 */
export interface FileNames {
  /** Returns the value unchanged for an administrator, and with the paths replaced for anyone else. */
  redactUnlessAdmin<Value>(principal: Principal | undefined, value: Value): Value;
  /** Replaces the paths unconditionally, for example for webhooks. */
  redact<Value>(value: Value): Value;
}

type SectionsWithSecrets = Pick<
  Configuration,
  'api' | 'clusters' | 'definitions' | 'secrets' | 'stores' | 'webhooks'
>;

export function createSecretPathRedactor(config: SectionsWithSecrets): FileNames {
  // Watching `clusters` is enough to detect a reload, because a reload replaces all reloadable sections together.
  const getRedactor = memoizeUntilInputChanges(
    () => config.clusters,
    () => buildSecretPathRedactor(config),
  );
  return {
    redact: (value) => getRedactor().redact(value),
    redactUnlessAdmin: (principal, value) => getRedactor().redactUnlessAdmin(principal, value),
  };
}

function buildSecretPathRedactor(config: SectionsWithSecrets): FileNames {
  const settingNamesByPath = new Map(
    listSecretFiles(config).flatMap(([settingName, filePath]) =>
      filePath === undefined ? [] : [[filePath, settingName]],
    ),
  );
  // Match the longest first, because one path may be a prefix of another.
  const pathPatterns = [...settingNamesByPath.keys()]
    .sort((a, b) => b.length - a.length)
    .map(escapeForRegExp);
  const folderPattern = escapeForRegExp(path.join(config.secrets.folder, path.sep));
  // Registered clusters can name any file in the secrets folder. A quoted path may contain spaces.
  const secretPathPattern = new RegExp(
    [
      `(${pathPatterns.join('|') || '(?!)'})(?:/[^\\s'",;:)]+)?`,
      `(?<=')${folderPattern}[^'\n]*(?=')`,
      `${folderPattern}[^\\s'",;:)]+`,
    ].join('|'),
    'g',
  );
  const redactPaths = (text: string): string =>
    text.includes('/')
      ? text.replace(
          secretPathPattern,
          (_, filePath) => `[${settingNamesByPath.get(String(filePath)) ?? 'a file in secrets.folder'}]`,
        )
      : text;
  const redactDeep = <Value>(value: Value): Value => mapStrings(value, redactPaths) as Value;
  return {
    redact: redactDeep,
    redactUnlessAdmin: (principal, value) =>
      principal !== undefined && hasRole(principal, 'admin') ? value : redactDeep(value),
  };
}

function listSecretFiles({
  api,
  clusters,
  definitions: definitionKeyFiles,
  stores,
  webhooks,
}: SectionsWithSecrets): (readonly [string, string | undefined])[] {
  return [
    ...Object.values(clusters).flatMap(({ name, tls, auth, attach = [] }) => [
      ...listSectionFiles(`clusters.${name}`, {
        'tls.caFile': tls?.caFile,
        'tls.certFile': tls?.certFile,
        'tls.keyFile': tls?.keyFile,
        'auth.passwordFile': auth?.passwordFile,
      }),
      // An attachment can be a folder, whose files are then hidden too.
      ...attach.map((filePath) => [`clusters.${name}.attach`, filePath] as const),
    ]),
    ...Object.values(stores).flatMap(
      ({ name, url, writerKeyFile, maintenanceKeyFile, identityFile, passphraseFile, s3 }) => [
        ...listSectionFiles(`stores.${name}`, {
          writerKeyFile,
          maintenanceKeyFile,
          identityFile,
          passphraseFile,
        }),
        ...(s3?.from === 'files'
          ? listSectionFiles(`stores.${name}.s3`, {
              accessKeyIdFile: s3.accessKeyId,
              secretAccessKeyFile: s3.secretAccessKey,
              sessionTokenFile: s3.sessionToken,
            })
          : []),
        // The SFTP credentials are file paths in the URL's query.
        ...[...(URL.parse(url)?.searchParams ?? [])]
          .filter(([, value]) => path.isAbsolute(value))
          .map(([queryParameterName, value]) => [`stores.${name}: ${queryParameterName}`, value] as const),
      ],
    ),
    ...webhooks.flatMap((webhook) =>
      listSectionFiles(`webhooks.${webhook.name}`, {
        ...getWebhookFilesBySetting(webhook),
        caFile: webhook.caFile,
      }),
    ),
    ...listSectionFiles('definitions', { ...definitionKeyFiles }),
    ...listSectionFiles('api.openid', { clientSecretFile: api.openid?.clientSecretFile }),
  ];
}

function listSectionFiles(
  section: string,
  files: Readonly<Record<string, string | undefined>>,
): (readonly [string, string | undefined])[] {
  return Object.entries(files).map(([key, filePath]) => [`${section}.${key}`, filePath]);
}

function mapStrings(value: unknown, clean: (text: string) => string): unknown {
  if (typeof value === 'string') return clean(value);
  if (Array.isArray(value)) return value.map((each) => mapStrings(each, clean));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, mapStrings(each, clean)]));
}

function escapeForRegExp(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}
