/*
 * The API's signing key is the certificate authority of the API's own TLS, and its public key is all that a client
 * needs. See docs/decisions/0075-the-signing-key-certifies-the-api.md.
 */
import 'reflect-metadata';
import { createPublicKey, generateKeyPairSync, hash, type KeyObject } from 'node:crypto';
import {
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  SubjectAlternativeNameExtension,
  X509CertificateGenerator,
} from '@peculiar/x509';
import { parsePublicKeys, parseSigningKey } from './definition-signing-keys.ts';

/** RFC 5280, 4.1.2.5: this end means that a certificate does not expire. The start tolerates any clock. */
const VALIDITY = { notBefore: new Date(0), notAfter: new Date('9999-12-31T23:59:59Z') };

/**
 * Generates a server key, and certifies it for the host names. Both are in PEM form.
 *
 * @throws PlatformError `definitions.bad-key`
 */
export async function issueApiCertificate(
  signingKeyPem: string,
  hostNames: readonly string[],
): Promise<{ readonly key: string; readonly cert: string }> {
  const signingKey = parseSigningKey(signingKeyPem);
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cert = await createCertificate({
    subject: 'CN=etcd-kloset API',
    issuer: formatCaName(createPublicKey(signingKey)),
    publicKey,
    signingKey,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth]),
      new SubjectAlternativeNameExtension(hostNames.map((value) => ({ type: 'dns', value }))),
    ],
  });
  return { key: privateKey.export({ type: 'pkcs8', format: 'pem' }), cert };
}

let lastBuilt: { readonly publicKeyText: string; readonly certificates: Promise<string> } | undefined;

/**
 * Returns the CA certificates, in PEM form, with which a client verifies the API. The result stays the same while the
 * public keys do, so that connections can share a TLS context.
 *
 * @param publicKeyText the API's public key in PEM form, or two during a rotation
 * @throws PlatformError `definitions.bad-key`
 */
export async function buildApiCaCertificates(publicKeyText: string): Promise<string> {
  if (lastBuilt?.publicKeyText !== publicKeyText) {
    const certificates = Promise.all(parsePublicKeys(publicKeyText).map(createCaCertificate));
    lastBuilt = { publicKeyText, certificates: certificates.then((each) => each.join('\n')) };
  }
  return lastBuilt.certificates;
}

/** A trust anchor is a name and a public key (RFC 5280, 6.1.1). Its own signature is not verified, so any key can sign it. */
function createCaCertificate(publicKey: KeyObject): Promise<string> {
  return createCertificate({
    subject: formatCaName(publicKey),
    issuer: formatCaName(publicKey),
    publicKey,
    signingKey: generateKeyPairSync('ed25519').privateKey,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign, true),
    ],
  });
}

/** Each key has its own name, by which a client finds the right one during a rotation. */
function formatCaName(publicKey: KeyObject): string {
  const digest = hash('sha256', publicKey.export({ type: 'spki', format: 'der' }));
  return `CN=etcd-kloset signing key ${digest.slice(0, 16)}`;
}

interface CertificateContent {
  readonly subject: string;
  readonly issuer: string;
  readonly publicKey: KeyObject;
  readonly signingKey: KeyObject;
  readonly extensions: Extension[];
}

async function createCertificate({ publicKey, signingKey, ...content }: CertificateContent): Promise<string> {
  const certificate = await X509CertificateGenerator.create({
    ...content,
    ...VALIDITY,
    publicKey: publicKey.export({ type: 'spki', format: 'der' }),
    signingKey: signingKey.toCryptoKey('Ed25519', false, ['sign']),
  });
  return certificate.toString('pem');
}
