import { createPublicKey } from 'node:crypto';
import path from 'node:path';
import { askForConsent } from '@etcd-kloset/errors';
import { openStore, readSecretFile, writePublicFile, writeSecretFile } from '@etcd-kloset/kloset';
import {
  generateDefinitionKeyPair,
  signAndStoreDefinition,
  parseSigningKey,
  type UnsignedDefinition,
  listUnsignedDefinitions,
} from '@etcd-kloset/platform/definitions';
import { type Action } from '../commands/command.ts';
import {
  type definitionsKeyOptions,
  type definitionsSignOptions,
} from '../commands/sign-cluster-definitions.ts';
import { formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatFields } from '../output/table.ts';
import { buildStoreOpeningOptions } from '../store/store-identity.ts';
import { openGivenKey } from '../store/open-keys-from-options.ts';
import { withStorage } from '../store/with-storage.ts';

export const signDefinitions: Action<typeof definitionsSignOptions> = async (invocation) => {
  const { options, sourceOf, environment, report, signal, ask } = invocation;
  const { text: signingKeyText, warnings } = await readSecretFile(
    options.signingKeyFile,
    'key for definitions',
  );
  for (const warning of warnings) report.warn(warning);
  const signingKey = parseSigningKey(signingKeyText);
  const storageOptions = { report, signal, retryTimeoutMs: options.retryTimeout };
  return withStorage(options.store, storageOptions, async (storage) => {
    const store = await openStore(
      storage,
      buildStoreOpeningOptions(storage, { storeId: options.storeId, environment, report }),
    );
    const ring = await openGivenKey(store, 'backup', {
      given: options,
      sourceOf,
      environment,
      report,
      signal,
    });
    const unsignedDefinitions = await listUnsignedDefinitions(store, ring, [createPublicKey(signingKey)]);
    const printResult = (isSigned: boolean, sentence: string): void =>
      report.answer(
        { signed: isSigned, definitions: unsignedDefinitions.map(toDefinitionDocument) },
        () => sentence,
      );
    if (unsignedDefinitions.length === 0) {
      printResult(true, 'Every definition is signed.');
      return 0;
    }
    report.explain(unsignedDefinitions.map(formatDefinition).join('\n'));
    if (
      options.yes !== true &&
      !(await askForConsent(ask, formatConfirmationPrompt(unsignedDefinitions.length)))
    ) {
      printResult(
        false,
        `Nothing was signed.${ask === undefined ? ' Run the command again with --yes to sign.' : ''}`,
      );
      return 1;
    }
    for (const definition of unsignedDefinitions)
      await signAndStoreDefinition(store, ring, definition, signingKey, new Date());
    printResult(
      true,
      `signed ${formatCountWithNoun(unsignedDefinitions.length, 'definition')}; the services see them within 5 minutes`,
    );
    return 0;
  });
};

function formatConfirmationPrompt(count: number): string {
  return `Are these your servers, and may they receive these credentials? Type yes to sign ${formatCountWithNoun(count, 'definition')}: `;
}

function toDefinitionDocument({ name, number, created, reach: connectionSettings }: UnsignedDefinition) {
  return { cluster: name, number, created, ...connectionSettings };
}

function formatDefinition({ name, created, reach: connectionSettings }: UnsignedDefinition): string {
  const { endpoints, tls, auth, join, storedSecrets } = connectionSettings;
  const tlsFiles = [tls?.caFile, tls?.certFile, tls?.keyFile].filter((file) => file !== undefined);
  return [
    `${name}, as of ${formatTime(created)}`,
    formatFields([
      ['endpoints', endpoints.join(', ')],
      ['join id', join?.id],
      ...(join?.hosts ?? []).map(
        ({ endpoint, key }) => ['join job', `${endpoint}, with the key ${key}`] as const,
      ),
      [
        'password',
        auth === undefined ? undefined : `${auth.passwordFile ?? 'stored'}, for the user ${auth.user}`,
      ],
      ['certificates', tlsFiles.length === 0 ? undefined : tlsFiles.join(', ')],
      ['stored', storedSecrets?.credentials?.fields.join(', ')],
      [
        'verification',
        tls?.insecureSkipVerify === true ? 'none: any server certificate is accepted' : undefined,
      ],
    ]),
  ].join('\n');
}

export const generateDefinitionsKey: Action<typeof definitionsKeyOptions> = async ({ options, report }) => {
  const privateKeyFile = path.resolve(options.output);
  const publicKeyFile = `${privateKeyFile}.pub`;
  const { signingKey, publicKey } = generateDefinitionKeyPair();
  await writeSecretFile(privateKeyFile, signingKey);
  await writePublicFile(publicKeyFile, publicKey);
  report.done({ file: privateKeyFile, publicFile: publicKeyFile }, () =>
    [
      `wrote the private key to ${privateKeyFile}; give it only to the API`,
      `wrote the public key to ${publicKeyFile}`,
    ].join('\n'),
  );
  return 0;
};
