import { newApiKey } from '@etcd-kloset/platform/api-key';
import { type apiKeyOptions } from '../commands/api-key.ts';
import { type Action } from '../commands/command.ts';
import { UsageError } from '../usage-error.ts';
import { collectLabels } from '../backup/backup-result.ts';

export const runApiKeyCommand: Action<typeof apiKeyOptions> = ({ options, report }) => {
  const { name, secretsFolder, keyPrefix: allowedKeyPrefixes, showSecrets } = options;
  const labels = collectLabels(options.label);
  const roles = [...new Set(options.role)];
  if (roles.length === 0) throw new UsageError('--role names no role.');
  if (!roles.includes('reader') && (allowedKeyPrefixes.length > 0 || showSecrets !== undefined))
    throw new UsageError('--key-prefix and --show-secrets need --role reader.');
  if (allowedKeyPrefixes.length > 0 && (roles.includes('operator') || roles.includes('admin')))
    throw new UsageError(
      '--key-prefix cannot limit an operator or an admin, who can download whole snapshots.',
    );
  const isJoinKey = roles.includes('join');
  if (isJoinKey && (roles.length > 1 || options.label.length > 0 || secretsFolder !== undefined))
    throw new UsageError(
      'A join key has no other role and no limits.',
      'Give only --name and --role join. Set the labels of its clusters in its entry of api.joinKeys.',
    );
  const roleOrRoles = roles.length === 1 ? roles[0]! : roles;
  const { token, hash } = newApiKey(name);
  const optionalSettings = {
    ...(secretsFolder !== undefined && { secretsFolder }),
    ...(allowedKeyPrefixes.length > 0 && { keyPrefixes: allowedKeyPrefixes }),
    ...(showSecrets !== undefined && { showSecrets }),
  };
  report.answer({ name, role: roleOrRoles, clusters: labels, ...optionalSettings, key: token, hash }, () =>
    [
      `The API key (it is not shown again):\n\n  ${token}\n`,
      'Add this entry to etcd-kloset.yaml, or below `config` in the Helm values:\n',
      ...(isJoinKey ? formatJoinKeyEntry(name, hash) : formatConfigEntry(name, roleOrRoles, hash, labels)),
      ...Object.entries(optionalSettings).map(
        ([setting, settingValue]) => `      ${setting}: ${JSON.stringify(settingValue)}`,
      ),
    ].join('\n'),
  );
  return Promise.resolve(0);
};

function formatJoinKeyEntry(name: string, hash: string): string[] {
  return [
    'api:',
    '  publicUrl: https://backups.example.net # replace: the address at which the clusters reach the API',
    '  joinKeys:',
    `    - name: ${JSON.stringify(name)}`,
    `      hash: ${hash}`,
    '      store: main # replace: the store for their backups',
    '      image: registry.example.net/etcd-kloset # replace: your image. Remove this line from Helm values.',
  ];
}

/**
 * Formats the configuration entry as YAML. JSON strings are valid YAML, so `JSON.stringify` does the quoting.
 */
function formatConfigEntry(
  name: string,
  role: string | readonly string[],
  hash: string,
  labels: Readonly<Record<string, string>>,
): string[] {
  const clusterLabelEntries = Object.entries(labels).map(
    ([key, labelValue]) => `${JSON.stringify(key)}: ${JSON.stringify(labelValue)}`,
  );
  return [
    'api:',
    '  keys:',
    `    - name: ${JSON.stringify(name)}`,
    `      role: ${typeof role === 'string' ? role : `[${role.join(', ')}]`}`,
    `      hash: ${hash}`,
    ...(clusterLabelEntries.length === 0 ? [] : [`      clusters: { ${clusterLabelEntries.join(', ')} }`]),
  ];
}
