import { readFileSync, statSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { decodeTextStrictly, isKlosetError, withoutLineEnding } from '@etcd-kloset/errors';
import { PlatformError } from '../../errors.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** The value of a variable of the environment; undefined when it is not set. @throws PlatformError */
export type Variables = (name: string) => string | undefined;

const MAX_SECRET_FILE_BYTES = 1 << 20;

/**
 * Looks up environment variables. If NAME is unset and NAME_FILE is set, the value is read from that file, as
 * is usual for container secrets. A trailing line ending is removed.
 */
export function createVariableLookup(environment: Environment): Variables {
  return (name) => {
    const value = environment[name];
    if (value !== undefined) return withoutLineEnding(value);
    const secretFilePath = withoutLineEnding(environment[`${name}_FILE`] ?? '');
    return secretFilePath === '' ? undefined : readSecretSync(secretFilePath, `the variable ${name}_FILE`);
  };
}

/**
 * Reads a small secret file synchronously, without its trailing line ending.
 *
 * @param namedBy the setting or variable that names the file, for the error message
 */
export function readSecretSync(file: string, namedBy: string): string {
  try {
    if (statSync(file).size > MAX_SECRET_FILE_BYTES) throw new Error('it is larger than 1 MiB');
    return withoutLineEnding(decodeTextStrictly(readFileSync(file)));
  } catch (cause) {
    const { errno, code, message } = cause as NodeJS.ErrnoException;
    const reasonSuffix = errno === undefined ? `: ${message}` : ` (${code!})`;
    throw new PlatformError(
      'secret.unreadable',
      `The file ${file} that ${namedBy} names cannot be read${reasonSuffix}.`,
      {
        advice: 'Check the path and the permissions, and that the file is UTF-8 text.',
        context: { file },
        cause,
      },
    );
  }
}

/**
 * Substitutes `${NAME}` in a text. `$${` is a literal `${`. Values are not substituted again. An IPv6 address
 * gets brackets where it is the host of a URL or precedes a port, so that `https://${NODE_IP}:2379` suits any cluster.
 *
 * @returns the text, and error messages that never contain a value
 */
export function interpolate(text: string, lookUpVariable: Variables): { text: string; mistakes: string[] } {
  const mistakes: string[] = [];
  const interpolatedText = text.replace(
    /\$\$\{|\$\{([^}]*)\}|\$\{/g,
    (matchedText, name: string | undefined, offset: number) => {
      if (matchedText === '$${') return '${';
      if (name === undefined || !/^[A-Za-z_]\w*$/.test(name)) {
        mistakes.push('has a ${ that does not start a ${NAME}; write $${ for the literal characters.');
        return '';
      }
      try {
        const value = lookUpVariable(name);
        const isHostOfUrl =
          text.endsWith('://', offset) || /^:\d/.test(text.slice(offset + matchedText.length));
        if (value !== undefined) return isHostOfUrl && isIPv6(value) ? `[${value}]` : value;
        mistakes.push(`needs the environment variable ${name}, which is not set (nor is ${name}_FILE).`);
      } catch (error) {
        if (!isKlosetError(error)) throw error;
        mistakes.push(`needs the environment variable ${name}. ${error.message}`);
      }
      return '';
    },
  );
  return { text: interpolatedText, mistakes };
}
