import { rm } from 'node:fs/promises';
import path from 'node:path';
import { generateIdentity, writeIdentityFile, writePublicFile } from '@etcd-kloset/kloset';
import { type Action } from '../commands/command.ts';
import { type keysGenerateOptions } from '../commands/keys-generate.ts';

export const generateOwnerKey: Action<typeof keysGenerateOptions> = async ({ options, report }) => {
  const file = path.resolve(options.output);
  const publicFile = `${file}.pub`;
  const identity = await generateIdentity('hybrid');
  await writeIdentityFile(file, identity);
  try {
    await writePublicFile(publicFile, `${identity.recipient}\n`);
  } catch (error) {
    // Remove the new private key. Otherwise it would seem to belong to an existing `.pub` file of an older key.
    await rm(file);
    throw error;
  }
  report.done({ file, publicFile, recipient: identity.recipient }, () =>
    [
      `Wrote the owner key to ${file} and its public recipient to ${publicFile}.`,
      'Keep the owner key in two places outside the cluster. No backup can be restored without it.',
    ].join('\n'),
  );
  return 0;
};
