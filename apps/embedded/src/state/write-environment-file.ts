import { readFile, writeFile } from 'node:fs/promises';
import { formatShellCommand } from '@etcd-kloset/errors';
import { type StateFolder } from './state-folder.ts';

export interface Access {
  readonly apiUrl: string;
  /** Present if the API key was generated. */
  readonly keyFile: string | undefined;
  /** Present for the embedded Redis, whose port and password change with each start. */
  readonly redisUrl: string | undefined;
}

/** Writes a file that a shell can source to reach the running services. @returns its path */
export async function writeEnvironmentFile(
  state: StateFolder,
  { apiUrl, keyFile, redisUrl }: Access,
): Promise<string> {
  const variables = {
    KLOSET_API: `${apiUrl}/v1`,
    KLOSET_KEY: keyFile && (await readFile(keyFile, 'utf8')).trim(),
    REDIS_URL: redisUrl,
  };
  const lines = Object.entries(variables).flatMap(([name, value]) =>
    value === undefined ? [] : `export ${name}=${formatShellCommand([value])}\n`,
  );
  const file = state.resolvePath('env');
  await writeFile(file, lines.join(''), { mode: 0o600 });
  return file;
}
