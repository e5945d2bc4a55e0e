import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { type Environment } from './proxy-settings.ts';
import { type CaFile, readBuiltInCertificates, readTrustedCertificates } from './trusted-certificates.ts';

/** The CAs to trust besides the system's, if a connection has no `ca` of its own. */
interface FurtherCas {
  /** The CA variables. Default: those of this process. */
  readonly environment?: Environment | undefined;
  readonly caFile?: CaFile | undefined;
  /** Certificates in PEM format. */
  readonly caText?: string | undefined;
}

const MAX_SHARED_CONTEXTS = 8;
/** A context with the system's CAs is slow to create, so connections without options of their own share it. */
const sharedContexts = new Map<string, SecureContext>();

/**
 * Builds the context of every TLS connection that the product opens. It trusts only `options.ca` if that is given,
 * and otherwise {@link readTrustedCertificates}.
 *
 * Every one of these certificates is a trust anchor, as in etcdctl and kubectl. By default, OpenSSL accepts only a
 * self-signed anchor, and so rejects a cluster whose CA was issued by a company's root.
 *
 * @throws HttpError `http.bad-ca`, or OpenSSL's error for an unusable certificate or key
 */
export function buildTlsContext(
  options: SecureContextOptions,
  { environment, caFile, caText }: FurtherCas = {},
): SecureContext {
  const create = (ca: SecureContextOptions['ca']): SecureContext =>
    createSecureContext({ ...options, ca, allowPartialTrustChain: true });
  if (options.ca !== undefined) return create(options.ca);
  const certificates = readTrustedCertificates(environment, caFile);
  if (caText !== undefined) certificates.push(caText);
  if (Object.values(options).some((value) => value !== undefined)) return create(certificates);

  const cacheKey = certificates.slice(readBuiltInCertificates().size).join('');
  const context = sharedContexts.get(cacheKey) ?? create(certificates);
  if (sharedContexts.size >= MAX_SHARED_CONTEXTS && !sharedContexts.has(cacheKey)) sharedContexts.clear();
  sharedContexts.set(cacheKey, context);
  return context;
}
