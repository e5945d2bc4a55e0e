import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  verify,
} from 'node:crypto';
import { type Order, type OrderKind } from '@etcd-kloset/jobs/internal';
import { normalizePem } from '@etcd-kloset/errors';
import { PlatformError } from '../errors.ts';

/** The keys that sign and verify cluster definitions, in addition to the store's keys. */
export interface DefinitionKeys {
  /** The API's private key. Workers do not have it. */
  readonly signing: KeyObject | undefined;
  /** The trusted public keys. */
  readonly known: readonly KeyObject[];
  /** Whether definitions without a trusted signature are ignored. If false, a store key is enough. */
  readonly isRequired: boolean;
}

export const NO_DEFINITION_KEYS: DefinitionKeys = { signing: undefined, known: [], isRequired: false };

/**
 * @param signingKeyPem a private key in PEM form
 * @param publicKeyText one or more public keys in PEM form, two during a rotation
 * @throws PlatformError `definitions.bad-key`
 */
export function parseDefinitionKeys(
  signingKeyPem: string | undefined,
  publicKeyText: string | undefined,
): DefinitionKeys {
  const signingKey = signingKeyPem === undefined ? undefined : parseSigningKey(signingKeyPem);
  if (publicKeyText === undefined) {
    return {
      signing: signingKey,
      known: signingKey === undefined ? [] : [createPublicKey(signingKey)],
      isRequired: false,
    };
  }
  const publicKeys = parsePublicKeys(publicKeyText);
  if (signingKey !== undefined && !publicKeys.some((key) => key.equals(createPublicKey(signingKey)))) {
    throw badKeyError(
      'definitions.publicKeyFile lacks the public key for definitions.signingKeyFile, so workers would ignore the definitions that it signs.',
    );
  }
  return { signing: signingKey, known: publicKeys, isRequired: true };
}

/** @throws PlatformError `definitions.bad-key` */
export function parseSigningKey(pem: string): KeyObject {
  return requireEd25519(() => createPrivateKey(normalizePem(pem)));
}

/** Parses one or more public keys in PEM form. @throws PlatformError `definitions.bad-key` */
export function parsePublicKeys(text: string): KeyObject[] {
  const pemBlocks = normalizePem(text).match(/-----BEGIN PUBLIC KEY-----[^]*?-----END PUBLIC KEY-----/g);
  if (pemBlocks === null) throw badKeyError("The file of the API's public key holds no public key.");
  return pemBlocks.map((pem) => requireEd25519(() => createPublicKey(pem)));
}

/** Generates an Ed25519 key pair for signing cluster definitions, in PEM form. */
export function generateDefinitionKeyPair(): { readonly signingKey: string; readonly publicKey: string } {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  return {
    signingKey: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    publicKey: publicKey.export({ type: 'spki', format: 'pem' }),
  };
}

function requireEd25519(readKey: () => KeyObject): KeyObject {
  let key: KeyObject;
  try {
    key = readKey();
  } catch {
    // OpenSSL's error is omitted, because its message would not help the user.
    throw badKeyError('A key for definitions of clusters is not in PEM form.');
  }
  if (key.asymmetricKeyType !== 'ed25519')
    throw badKeyError('A key for cluster definitions is not an Ed25519 key.');
  return key;
}

function badKeyError(message: string): PlatformError {
  return new PlatformError('definitions.bad-key', message, {
    advice:
      'Create a key pair with `etcd-kloset services signing-key`, and name both files in the configuration.',
  });
}

/**
 * An order is a request from the API to the maintenance worker, sent through Redis. Access to Redis and a writer key
 * must not be enough to unpin a snapshot or accept a history, so only the API's own signature counts.
 */

/** The signed fields of an order. `store` is the store's id. */
interface Ordered extends Pick<Order, 'folder' | 'snapshot' | 'until' | 'incidents' | 'requestedAt'> {
  readonly store: string;
  readonly task: OrderKind;
}

/** An order expires after this time. */
const ORDER_LIFETIME_MS = 3_600_000;

/** @throws PlatformError `definitions.no-key` */
export function signMaintenanceOrder(
  { signing: signingKey }: Pick<DefinitionKeys, 'signing'>,
  orderFields: Ordered,
): string {
  if (signingKey !== undefined)
    return sign(null, toSignedBytes(orderFields), signingKey).toString('base64url');
  throw new PlatformError(
    'definitions.no-key',
    'The API has no signing key, so the maintenance worker would reject this request.',
    {
      advice:
        'Create a key pair with `etcd-kloset services signing-key`, and name its files in definitions.signingKeyFile and publicKeyFile. Or use the CLI with a maintenance key.',
    },
  );
}

export function isOrderSignedAndUnexpired(
  { known: trustedPublicKeys }: Pick<DefinitionKeys, 'known'>,
  orderFields: Ordered,
  signature: string,
  now = Date.now(),
): boolean {
  if (Math.abs(now - Date.parse(orderFields.requestedAt)) > ORDER_LIFETIME_MS) return false;
  const signedBytes = toSignedBytes(orderFields);
  return trustedPublicKeys.some((key) => verify(null, signedBytes, key, Buffer.from(signature, 'base64url')));
}

function toSignedBytes({
  store,
  task: orderKind,
  folder: clusterFolderId,
  snapshot,
  until,
  incidents,
  requestedAt,
}: Ordered): Buffer {
  const signedFields = [
    'etcd-kloset order v1',
    store,
    orderKind,
    clusterFolderId,
    snapshot,
    until ?? null,
    requestedAt,
    ...(incidents === undefined ? [] : [incidents]),
  ];
  return Buffer.from(JSON.stringify(signedFields));
}
