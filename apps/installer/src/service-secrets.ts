import { hash, randomBytes } from 'node:crypto';
import { newApiKey, generateDefinitionKeyPair } from '@etcd-kloset/platform';
import { type SecretData } from './secrets-client.ts';

/** @param address `host:port` of the Redis that the chart runs */
export function generateRedisSecret(address: string): SecretData {
  const password = randomBytes(32).toString('hex');
  return {
    url: `redis://:${password}@${address}`,
    'users.acl': `user default on #${hash('sha256', password)} ~* &* +@all\n`,
  };
}

/** The services get only `admin-hash`. The user and `helm test` read `admin-key`. */
export function generateApiKeySecret(): SecretData {
  const key = newApiKey('admin');
  return { 'admin-key': key.token, 'admin-hash': key.hash };
}

export function generateDefinitionKeysSecret(): SecretData {
  const { signingKey, publicKey } = generateDefinitionKeyPair();
  return { 'signing.key': signingKey, 'signing.key.pub': publicKey };
}
