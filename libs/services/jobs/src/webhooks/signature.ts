import { createHmac, timingSafeEqual } from 'node:crypto';
import { JobsError } from '../errors.ts';

/** The name of the signature header. Its value is `t=<Unix seconds>,v1=<hex>`, with one `v1` per secret. */
export const SIGNATURE_HEADER = 'x-kloset-signature';

/** How far a signature's timestamp may differ from the current time. This limits replay attacks. */
const DEFAULT_TOLERANCE_SECONDS = 300;

/**
 * Returns the HMAC-SHA-256 of `<timestamp>.<body>` in hex. The timestamp (Unix seconds) is signed to prevent
 * replays. Throws `webhook.no-secret` if the secret is empty, for example because an environment variable is
 * unset.
 */
export function signWebhook(secret: string, timestamp: number, body: string | Uint8Array): string {
  assertSecretNotEmpty(secret);
  return createHmac('sha256', secret).update(`${timestamp}.`).update(body).digest('hex');
}

/**
 * Builds the value of the signature header. During a secret rotation it has two signatures, and receivers may
 * verify either.
 */
export function signatureHeader(
  secrets: readonly string[],
  timestamp: number,
  body: string | Uint8Array,
): string {
  return [`t=${timestamp}`, ...secrets.map((secret) => `v1=${signWebhook(secret, timestamp, body)}`)].join(
    ',',
  );
}

/**
 * Builds the headers of the Standard Webhooks format (standardwebhooks.com), so that receivers can use
 * existing libraries. The signature is the Base64 HMAC-SHA-256 of `<id>.<timestamp>.<body>`, with one `v1`
 * per secret.
 *
 * @param id must stay the same across retries. Dots are encoded as `%2E` to keep the signed text unambiguous.
 */
export function standardWebhookHeaders(
  secrets: readonly string[],
  id: string,
  timestamp: number,
  body: string | Uint8Array,
): Readonly<Record<'webhook-id' | 'webhook-timestamp' | 'webhook-signature', string>> {
  const escapedId = id.replaceAll('.', '%2E');
  const signatures = secrets.map((secret) => {
    assertSecretNotEmpty(secret);
    const hmac = createHmac('sha256', decodeSecret(secret)).update(`${escapedId}.${timestamp}.`).update(body);
    return `v1,${hmac.digest('base64')}`;
  });
  return {
    'webhook-id': escapedId,
    'webhook-timestamp': String(timestamp),
    'webhook-signature': signatures.join(' '),
  };
}

/**
 * Decodes a secret as Standard Webhooks libraries do: Base64 with an optional `whsec_` prefix. Any other text
 * is used as raw bytes.
 */
function decodeSecret(secret: string): Buffer {
  const unprefixedSecret = secret.replace(/^whsec_/, '');
  const isBase64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(unprefixedSecret);
  return isBase64 && unprefixedSecret !== '' ? Buffer.from(unprefixedSecret, 'base64') : Buffer.from(secret);
}

export interface VerifyWebhookOptions {
  readonly secret: string;
  /** The value of the `X-Kloset-Signature` header. A missing header fails verification. */
  readonly header: string | readonly string[] | undefined;
  /** The raw request body, before any parsing. */
  readonly body: string | Uint8Array;
  /** Default: 300. */
  readonly toleranceSeconds?: number;
  /** The current time in Unix milliseconds. Default: `Date.now()`. */
  readonly now?: number;
}

/**
 * Checks in a receiver that a request was recently signed with the secret. Signatures are compared in
 * constant time. A malformed header returns false, and the only error thrown is `webhook.no-secret`.
 */
export function verifyWebhook(options: VerifyWebhookOptions): boolean {
  const { secret, header, body, toleranceSeconds = DEFAULT_TOLERANCE_SECONDS, now = Date.now() } = options;
  assertSecretNotEmpty(secret);
  if (typeof header !== 'string' || header.length > 1000) return false;
  const signatureHeaderFields = header.split(',').map((field) => field.trim());
  const [timestamp, extraTimestamp] = readFieldValues(signatureHeaderFields, 't');
  if (timestamp === undefined || extraTimestamp !== undefined || !/^\d{1,12}$/.test(timestamp)) return false;
  if (Math.abs(now / 1000 - Number(timestamp)) > toleranceSeconds) return false;

  const expectedSignature = Buffer.from(signWebhook(secret, Number(timestamp), body), 'hex');
  let isValid = false;
  for (const signature of readFieldValues(signatureHeaderFields, 'v1')) {
    if (!/^[0-9a-f]{64}$/.test(signature)) continue;
    if (timingSafeEqual(Buffer.from(signature, 'hex'), expectedSignature)) isValid = true;
  }
  return isValid;
}

function readFieldValues(fields: readonly string[], name: string): string[] {
  return fields.filter((field) => field.startsWith(`${name}=`)).map((field) => field.slice(name.length + 1));
}

function assertSecretNotEmpty(secret: string): void {
  if (secret !== '') return;
  throw new JobsError('webhook.no-secret', 'The webhook secret is empty.', {
    advice: 'Check that the secret is loaded correctly. Generate one with: openssl rand -hex 32',
  });
}
