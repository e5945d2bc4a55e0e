import { rm } from 'node:fs/promises';
import path from 'node:path';
import { generateIdentity, writeIdentityFile, writePublicFile } from '@etcd-kloset/kloset';
import { type Action } from '../commands/command.ts';
import { type keysGenerateOptions } from '../commands/keys-generate.ts';

export const generateOwnerKey: Action<typeof keysGenerateOptions> = async ({ options, report }) => {
  const identityFilePath = path.resolve(options.output);
  const recipientFilePath = `${identityFilePath}.pub`;
  const identity = await generateIdentity('hybrid');
  await writeIdentityFile(identityFilePath, identity);
  try {
    await writePublicFile(recipientFilePath, `${identity.recipient}\n`);
  } catch (error) {
    // Remove the new private key. Otherwise it would seem to belong to an existing `.pub` file of an older key.
    await rm(identityFilePath);
    throw error;
  }
  report.done({ file: identityFilePath, publicFile: recipientFilePath, recipient: identity.recipient }, () =>
    [
      `Wrote the owner key to ${identityFilePath} and its public recipient to ${recipientFilePath}.`,
      'Keep the owner key in two places outside the cluster. No backup can be restored without it.',
    ].join('\n'),
  );
  return 0;
};
