import { type AddressParameter, listParameters, withParameters } from '../address-parameters.ts';
import { parseAzblobAddress } from './azblob-address.ts';
import { resolveCredentials } from './credentials.ts';

/** Adds the account and the endpoint that only this machine's credentials name. @throws StorageError */
export async function addAzureAccount(url: string): Promise<string> {
  const given = parseAzblobAddress(url);
  const { account, endpoint } = (await resolveCredentials(given)).address;
  const added: AddressParameter[] = [];
  if (given.account === undefined) added.push(['account', account]);
  if (given.endpoint === undefined && endpoint !== `https://${account}.blob.core.windows.net`)
    added.push(['endpoint', endpoint]);
  return added.length === 0 ? url : withParameters(url, [...listParameters(url), ...added]);
}
