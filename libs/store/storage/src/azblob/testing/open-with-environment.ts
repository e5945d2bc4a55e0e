import { type HttpLimits, LIMITS } from '../../http/request-limits.ts';
import { type Storage } from '../../storage.ts';
import { parseAzblobAddress } from '../azblob-address.ts';
import { connectAzblob } from '../azblob-connection.ts';
import { createAzblobStorage } from '../azblob-storage.ts';
import { resolveCredentials } from '../credentials.ts';

const ANYBODY = { AZURE_STORAGE_KEY: Buffer.from('any key').toString('base64') };

/** Opens a storage with the given environment variables and limits. */
export async function openWithEnvironment(
  url: string,
  environment: Readonly<Record<string, string | undefined>> = ANYBODY,
  limits: Partial<HttpLimits> = {},
): Promise<Storage> {
  return createAzblobStorage(
    connectAzblob(await resolveCredentials(parseAzblobAddress(url), environment), { ...LIMITS, ...limits }),
  );
}
