import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { getCACertificates } from 'node:tls';
import { decodeText, normalizePem } from '@etcd-kloset/errors';
import { HttpError } from './http-error.ts';
import { type Environment } from './proxy-settings.ts';

/** A file of CA certificates, and the name of the setting that gives it. */
export interface CaFile {
  readonly setting: string;
  readonly file: string;
}

/**
 * Caches the parsed certificates of each file until its bytes change, because parsing a system's CA bundle takes longer
 * than reading it.
 */
const parsedFiles = new Map<string, { readonly bytes: Buffer; readonly certificates: readonly string[] }>();
let builtInCertificates: ReadonlySet<string> | undefined;

/**
 * Returns the trusted CA certificates in PEM format: those of Node and the operating system, and those in
 * `SSL_CERT_FILE`, `SSL_CERT_DIR`, `NODE_EXTRA_CA_CERTS` and `caFile`. It reads the named files on every call, so
 * a new CA takes effect without a restart.
 *
 * @throws HttpError `http.bad-ca`
 */
export function readTrustedCertificates(environment: Environment = process.env, caFile?: CaFile): string[] {
  const caFilesFromEnv = ['SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS']
    .map((setting) => ({ setting, file: environment[setting] ?? '' }))
    .filter(({ file }) => file !== '');
  const folders = environment['SSL_CERT_DIR']?.split(path.delimiter).filter((folder) => folder !== '') ?? [];
  return [
    ...new Set([
      ...readBuiltInCertificates(),
      ...[...caFilesFromEnv, ...(caFile === undefined ? [] : [caFile])].flatMap(readCaFile),
      ...folders.flatMap(readCaFolder),
    ]),
  ];
}

export function readBuiltInCertificates(): ReadonlySet<string> {
  return (builtInCertificates ??= new Set(
    [...getCACertificates('bundled'), ...getCACertificates('system')].flatMap(findPemCertificates),
  ));
}

/** @throws HttpError `http.bad-ca` unless the file contains certificates in PEM or DER format */
export function readCaFile({ setting: settingName, file }: CaFile): readonly string[] {
  const badFileError = (problem: string, cause?: unknown): HttpError =>
    new HttpError('http.bad-ca', `The file ${file} in ${settingName} ${problem}.`, {
      advice: `Give a readable file of CA certificates in PEM or DER format, or remove ${settingName}.`,
      cause,
    });
  let bytes: Buffer;
  try {
    bytes = readFileSync(file);
  } catch (cause) {
    throw badFileError('cannot be read', cause);
  }
  const cachedFile = parsedFiles.get(file);
  if (cachedFile?.bytes.equals(bytes) === true) return cachedFile.certificates;
  const pemBlocks = findPemCertificates(decodeText(bytes));
  try {
    const certificates = (pemBlocks.length > 0 ? pemBlocks : [bytes]).flatMap(validateAndConvertToPem);
    parsedFiles.set(file, { bytes, certificates });
    return certificates;
  } catch {
    throw badFileError(pemBlocks.length > 0 ? 'contains a corrupt certificate' : 'contains no certificate');
  }
}

function validateAndConvertToPem(certificate: string | Buffer): string[] {
  if (typeof certificate === 'string' && readBuiltInCertificates().has(certificate)) return [certificate];
  const normalizedPem = new X509Certificate(certificate).toString();
  return typeof certificate === 'string' ? [certificate] : findPemCertificates(normalizedPem);
}

/** Reads every file of a folder, and skips those that are not certificates, as OpenSSL does. */
function readCaFolder(folder: string): string[] {
  let names: string[];
  try {
    names = readdirSync(folder);
  } catch (cause) {
    throw new HttpError('http.bad-ca', `The folder ${folder} in SSL_CERT_DIR cannot be read.`, {
      advice: 'Give a readable folder of CA certificates, or remove SSL_CERT_DIR.',
      cause,
    });
  }
  return names.flatMap((name) => {
    try {
      return readCaFile({ setting: 'SSL_CERT_DIR', file: path.join(folder, name) });
    } catch {
      return [];
    }
  });
}

const PEM_CERTIFICATE = /-----BEGIN ((?:TRUSTED )?CERTIFICATE)-----[^-]*(?:-----END \1-----)?/g;

/** Returns the certificates in a text in one canonical form, whatever their indentation and line breaks. */
function findPemCertificates(text: string): string[] {
  return normalizePem(text).match(PEM_CERTIFICATE)?.map(normalizePem) ?? [];
}
