import { decodeTextStrictly, findPasteMistakes, withoutLineEnding } from '@etcd-kloset/errors';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import ssh2, { type AnyAuthMethod } from 'ssh2';
import { getHomeFolder } from '../home-folder.ts';
import { StorageError } from '../storage-error.ts';
import { type SftpAddress } from './sftp-address.ts';

/** Keys that ssh looks for, in its order. */
const DEFAULT_KEYS = ['id_ed25519', 'id_ecdsa', 'id_rsa'];

/**
 * Lists what to offer the server, in order: the keys of the address, then its password. An address with neither gets
 * the keys of `~/.ssh/config`, those of the agent, and the default keys.
 *
 * @throws StorageError `storage.bad-credentials`
 */
export async function listAuthMethods(address: SftpAddress): Promise<AnyAuthMethod[]> {
  const { user: username } = address;
  const methods: AnyAuthMethod[] = [];
  const passphrase =
    address.passphraseFile === undefined ? undefined : await readSecret(address.passphraseFile);
  for (const file of address.identityFiles)
    methods.push({ type: 'publickey', username, ...(await readPrivateKey(file, passphrase)) });
  let firstUnusableKeyError: StorageError | undefined;
  /** Skips keys that cannot be used, such as one whose passphrase was not given: the agent may have it. */
  async function addUsableKeyFiles(files: readonly string[]): Promise<void> {
    for (const file of files.filter((each) => existsSync(each))) {
      try {
        methods.push({ type: 'publickey', username, ...(await readPrivateKey(file, passphrase)) });
      } catch (error) {
        firstUnusableKeyError ??= error as StorageError;
      }
    }
  }
  if (address.identityFiles.length === 0 && address.passwordFile === undefined) {
    const sshConfigIdentityFiles = address.sshConfig?.identityFiles ?? [];
    await addUsableKeyFiles(sshConfigIdentityFiles);
    const agentSocket = address.sshConfig?.agent ?? process.env['SSH_AUTH_SOCK'] ?? '';
    if (agentSocket !== '' && agentSocket !== 'none')
      methods.push({ type: 'agent', username, agent: agentSocket });
    const homePath = getHomeFolder();
    const defaultKeyFiles =
      homePath === undefined ? [] : DEFAULT_KEYS.map((name) => path.join(homePath, '.ssh', name));
    await addUsableKeyFiles(defaultKeyFiles.filter((file) => !sshConfigIdentityFiles.includes(file)));
  }
  if (address.passwordFile !== undefined) {
    const password = await readSecret(address.passwordFile);
    methods.push({ type: 'password', username, password });
    // Many servers accept a password only through keyboard-interactive authentication. A prompt with several questions
    // cannot be answered with a password.
    methods.push({
      type: 'keyboard-interactive',
      username,
      prompt: (_name, _instructions, _language, prompts, answer) =>
        answer(prompts.length === 1 ? [password] : []),
    });
  }
  if (methods.length === 0) {
    if (firstUnusableKeyError !== undefined) throw firstUnusableKeyError;
    throw new StorageError(
      'storage.bad-credentials',
      `No SSH key or password is available for ${address.url}.`,
      {
        advice: 'Add ?identity=FILE or ?password-file=FILE to the address, or start an ssh-agent.',
      },
    );
  }
  return methods;
}

async function readPrivateKey(
  file: string,
  passphrase: string | undefined,
): Promise<{ key: string; passphrase?: string }> {
  const text = await readText(file);
  const parsedKey = ssh2.utils.parseKey(text, passphrase);
  if (!(parsedKey instanceof Error))
    return passphrase === undefined ? { key: text } : { key: text, passphrase };
  const isEncrypted = /passphrase|encrypted|integrity|bad decrypt/i.test(parsedKey.message);
  throw new StorageError(
    'storage.bad-credentials',
    isEncrypted
      ? `The key in ${file} cannot be decrypted: its passphrase is ${passphrase === undefined ? 'missing' : 'wrong'}.`
      : `The file ${file} contains no usable private key.`,
    {
      advice: isEncrypted ? formatPassphraseAdvice(passphrase) : 'Use one made by ssh-keygen.',
      cause: parsedKey,
    },
  );
}

function formatPassphraseAdvice(passphrase: string | undefined): string {
  return passphrase === undefined
    ? 'Give its passphrase with ?passphrase-file=FILE.'
    : [
        'Check the content of the passphrase-file. It is used exactly as written, except for a final line break.',
        ...findPasteMistakes(passphrase).map((pasteMistake) => `It ${pasteMistake}.`),
      ].join(' ');
}

async function readSecret(file: string): Promise<string> {
  const text = withoutLineEnding(await readText(file));
  if (text !== '') return text;
  throw new StorageError('storage.bad-credentials', `The file ${file} is empty.`);
}

async function readText(file: string): Promise<string> {
  try {
    return decodeTextStrictly(await readFile(file));
  } catch (cause) {
    throw new StorageError('storage.bad-credentials', `The file ${file} cannot be read.`, {
      advice: 'Check the path, whether this user may read the file, and that it is UTF-8 text.',
      cause,
    });
  }
}
