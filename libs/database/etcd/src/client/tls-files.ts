import { decodeText, isKlosetError, normalizePem } from '@etcd-kloset/errors';
import { buildTlsContext } from '@etcd-kloset/http/tls';
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type SecureContext } from 'node:tls';
import { type EtcdTls } from './connection-settings.ts';
import { EtcdError } from './etcd-error.ts';

const loading = new WeakMap<EtcdTls, Promise<SecureContext>>();

/**
 * Reads and validates the TLS files. Concurrent connections share the result, because a context with the
 * system CAs takes 2 MB and noticeable CPU time.
 *
 * @throws EtcdError `etcd.file`, which names the file and the problem
 */
export function loadSecureContext(settings: EtcdTls): Promise<SecureContext> {
  const pendingContext = loading.get(settings);
  if (pendingContext !== undefined) return pendingContext;
  const secureContextPromise = buildSecureContext(settings).finally(() => loading.delete(settings));
  loading.set(settings, secureContextPromise);
  return secureContextPromise;
}

async function buildSecureContext(settings: EtcdTls): Promise<SecureContext> {
  const { caFile, certFile, keyFile } = settings;
  if ((certFile === undefined) !== (keyFile === undefined)) {
    throw new EtcdError(
      'etcd.file',
      `A client certificate needs both files: ${certFile === undefined ? 'the certificate' : 'the key'} is missing.`,
      { advice: 'Give --cert and --key together.' },
    );
  }
  await settings.verifyFiles?.();
  const [ca, cert, key] = await Promise.all([
    caFile === undefined ? settings.ca : readPem(caFile, 'CERTIFICATE'),
    certFile === undefined ? settings.cert : readPem(certFile, 'CERTIFICATE'),
    keyFile === undefined ? settings.key : readPem(keyFile, 'PRIVATE KEY'),
  ]);
  try {
    return buildTlsContext({ ca, cert, key, minVersion: 'TLSv1.2' });
  } catch (cause) {
    throw unusableTlsError(settings, cause);
  }
}

/** When the client certificate expires, or undefined if there is none that can be read. */
export async function readClientCertificateExpiry({ certFile, cert, verifyFiles }: EtcdTls = {}): Promise<
  Date | undefined
> {
  try {
    await verifyFiles?.();
    const pem = certFile === undefined ? cert : await readPem(certFile, 'CERTIFICATE');
    return pem === undefined ? undefined : new X509Certificate(pem).validToDate;
  } catch {
    // Ignore the error here, because any connection that needs the certificate reports it.
    return undefined;
  }
}

async function readPem(file: string, kind: 'CERTIFICATE' | 'PRIVATE KEY'): Promise<string> {
  let content: string;
  try {
    content = normalizePem(decodeText(await readFile(file)));
  } catch (cause) {
    throw new EtcdError('etcd.file', `The file ${file} cannot be read: ${getMessage(cause)}.`, {
      advice: 'Check the path and its permissions.',
      context: { file },
      cause,
    });
  }
  // OpenSSL treats a file without a certificate as an empty list, and would only fail much later.
  if (!new RegExp(`-----BEGIN [A-Z0-9 ]*${kind}-----`).test(content)) {
    throw new EtcdError('etcd.file', `The file ${file} contains no ${kind.toLowerCase()} in PEM format.`, {
      advice: 'Check that the files for CA, certificate and key have not been mixed up.',
      context: { file },
    });
  }
  return content;
}

function unusableTlsError({ caFile, certFile, keyFile }: EtcdTls, cause: unknown): EtcdError {
  if (isKlosetError(cause)) return new EtcdError('etcd.file', cause.message, { advice: cause.advice, cause });
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  if (code === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH') {
    return new EtcdError('etcd.file', `The key ${keyFile} does not belong to the certificate ${certFile}.`, {
      advice: 'If they are currently being rotated, try again.',
      retryable: true,
      context: { file: keyFile },
      cause,
    });
  }
  const fileListText = [caFile, certFile, keyFile].filter((file) => file !== undefined).join(', ');
  return new EtcdError(
    'etcd.file',
    `The TLS ${fileListText === '' ? 'certificates' : `files ${fileListText}`} cannot be used: ${getMessage(cause)}.`,
    {
      advice: 'They must be PEM files, and the key must not be protected by a passphrase.',
      context: { file: keyFile ?? caFile },
      cause,
    },
  );
}

function getMessage(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}
