import { createPublicKey } from 'node:crypto';
import path from 'node:path';
import { openStore, readSecretFile, writePublicFile, writeSecretFile } from '@etcd-kloset/kloset';
import {
  generateDefinitionKeyPair,
  signDefinition,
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
  const { text, warnings } = await readSecretFile(options.signingKeyFile, 'key for definitions');
  for (const warning of warnings) report.warn(warning);
  const key = parseSigningKey(text);
  const storage = { report, signal, retryTimeoutMs: options.retryTimeout };
  return withStorage(options.store, storage, async (storage) => {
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
    const unsignedDefinitions = await listUnsignedDefinitions(store, ring, [createPublicKey(key)]);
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
      (await ask?.(formatConfirmationPrompt(unsignedDefinitions.length)))?.trim() !== 'yes'
    ) {
      printResult(
        false,
        `Nothing was signed.${ask === undefined ? ' Run the command again with --yes to sign.' : ''}`,
      );
      return 1;
    }
    for (const definition of unsignedDefinitions)
      await signDefinition(store, ring, definition, key, new Date());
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
  const { endpoints, tls, auth, storedSecrets } = connectionSettings;
  const files = [tls?.caFile, tls?.certFile, tls?.keyFile].filter((file) => file !== undefined);
  return [
    `${name}, as of ${formatTime(created)}`,
    formatFields([
      ['endpoints', endpoints.join(', ')],
      [
        'password',
        auth === undefined ? undefined : `${auth.passwordFile ?? 'stored'}, for the user ${auth.user}`,
      ],
      ['certificates', files.length === 0 ? undefined : files.join(', ')],
      ['stored', storedSecrets?.credentials?.fields.join(', ')],
      [
        'verification',
        tls?.insecureSkipVerify === true ? 'none: any server certificate is accepted' : undefined,
      ],
    ]),
  ].join('\n');
}

export const generateDefinitionsKey: Action<typeof definitionsKeyOptions> = async ({ options, report }) => {
  const file = path.resolve(options.output);
  const publicFile = `${file}.pub`;
  const { signingKey, publicKey } = generateDefinitionKeyPair();
  await writeSecretFile(file, signingKey);
  await writePublicFile(publicFile, publicKey);
  report.done({ file, publicFile }, () =>
    [
      `wrote the private key to ${file}; give it only to the API`,
      `wrote the public key to ${publicFile}`,
    ].join('\n'),
  );
  return 0;
};
