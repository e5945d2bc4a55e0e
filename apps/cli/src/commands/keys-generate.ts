import { outputOptions } from '../options/shared-options.ts';
import { asRequired, valueOption } from '../options/option.ts';
import { defineCommand } from './command.ts';

export const keysGenerateOptions = {
  output: asRequired(
    valueOption(
      'FILE',
      'the new file for the owner key; the public recipient is written to FILE.pub',
      undefined,
      {
        completes: 'file',
        letter: 'o',
      },
    ),
  ),
  ...outputOptions,
} as const;

export const keysGenerate = defineCommand({
  name: 'keys generate',
  about: 'generate an owner key and its public recipient, without a store',
  details: `The owner key is a post-quantum age identity. Its recipient is not secret: pass it to \`init --recipient\`,
\`keys add --recipient\` or the Helm chart's setup.recipient.`,
  arguments: [],
  options: keysGenerateOptions,
  examples: [
    { what: 'generate a key pair for the Helm chart', line: 'keys generate --output ~/etcd-owner.key' },
  ],
  load: async () => (await import('../actions/keys-generate.ts')).generateOwnerKey,
});
