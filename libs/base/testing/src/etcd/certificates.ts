import { generateKeyPairSync } from 'node:crypto';
import { cp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ensureSharedFixtureFolder } from '../shared-fixture.ts';
import { run } from '../run.ts';

/** Paths of a certificate and its private key, in PEM. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

export interface Certificates {
  /** The CA that the cluster's servers and clients trust. */
  readonly ca: string;
  /** The self-signed CA. It is the same as `ca` unless `intermediateCa` is set. */
  readonly root: string;
  /** For 127.0.0.1, ::1 and localhost. */
  readonly server: CertificateFiles;
  /** A certificate from the trusted CA, but for a different host. */
  readonly wrongHost: CertificateFiles;
  /** An untrusted CA with its own server certificate and client certificate (CN root). */
  readonly stranger: {
    readonly ca: string;
    readonly server: CertificateFiles;
    readonly client: CertificateFiles;
  };
  /**
   * Issues a client certificate with the CN `name`. With authentication enabled, etcd uses the CN as the user
   * name.
   */
  client(name: string): Promise<CertificateFiles>;
}

export interface CertificateOptions {
  /** Whether `ca` and `stranger.ca` are intermediate CAs of one root, as in a company's PKI. Default: false. */
  readonly intermediateCa?: boolean | undefined;
}

const LOCAL_ALT_NAMES = 'IP:127.0.0.1,IP:::1,DNS:localhost';

/**
 * Copies two CAs and their certificates into `folder`. They are generated with `openssl` once per test run.
 */
export async function makeCertificates(
  folder: string,
  { intermediateCa = false }: CertificateOptions = {},
): Promise<Certificates> {
  const fixtureFolder = await ensureSharedFixtureFolder(
    intermediateCa ? 'intermediate-certificates' : 'certificates',
    (emptyFolder) => generateCertificates(emptyFolder, intermediateCa ? 'root-ca' : undefined),
  );
  await cp(fixtureFolder, folder, { recursive: true });
  const getCertAndKeyPaths = (name: string): CertificateFiles => ({
    cert: path.join(folder, `${name}.crt`),
    key: path.join(folder, `${name}.key`),
  });
  const certPromiseByClientName = new Map<string, Promise<CertificateFiles>>();
  return {
    ca: getCertAndKeyPaths('ca').cert,
    root: getCertAndKeyPaths(intermediateCa ? 'root-ca' : 'ca').cert,
    server: getCertAndKeyPaths('server'),
    wrongHost: getCertAndKeyPaths('wrong-host'),
    stranger: {
      ca: getCertAndKeyPaths('stranger-ca').cert,
      server: getCertAndKeyPaths('stranger-server'),
      client: getCertAndKeyPaths('stranger-client'),
    },
    client: (name) => {
      const clientCertPromise =
        certPromiseByClientName.get(name) ??
        loadAuthority(folder, 'ca').issueCertificate(`client-${name}`, name, LOCAL_ALT_NAMES);
      certPromiseByClientName.set(name, clientCertPromise);
      return clientCertPromise;
    },
  };
}

async function generateCertificates(folder: string, root: string | undefined): Promise<void> {
  if (root !== undefined) await makeAuthority(folder, root);
  const trustedCa = await makeAuthority(folder, 'ca', root);
  const untrustedCa = await makeAuthority(folder, 'stranger-ca', root);
  await trustedCa.issueCertificate('server', 'etcd', LOCAL_ALT_NAMES);
  await trustedCa.issueCertificate('wrong-host', 'etcd', 'DNS:another-host.example,IP:192.0.2.1');
  await untrustedCa.issueCertificate('stranger-server', 'etcd', LOCAL_ALT_NAMES);
  await untrustedCa.issueCertificate('stranger-client', 'root', LOCAL_ALT_NAMES);
}

interface Authority {
  issueCertificate(file: string, commonName: string, altNames: string): Promise<CertificateFiles>;
}

/** @param issuer the name of the CA that signs this one. Without it, the CA is self-signed. */
async function makeAuthority(folder: string, name: string, issuer?: string): Promise<Authority> {
  const caKeyPath = await writePrivateKeyFile(folder, name);
  const subjectAndExpiryArgs = ['-subj', `/CN=${name}`, '-days', '30'];
  await run('openssl', [
    'req',
    '-x509',
    '-new',
    '-key',
    caKeyPath,
    ...subjectAndExpiryArgs,
    // Python rejects a CA without this extension.
    ...['-addext', 'keyUsage=critical,digitalSignature,keyCertSign,cRLSign'],
    ...(issuer === undefined ? [] : ['-CA', `${folder}/${issuer}.crt`, '-CAkey', `${folder}/${issuer}.key`]),
    '-out',
    `${folder}/${name}.crt`,
  ]);
  return loadAuthority(folder, name);
}

/** Loads a CA that already exists in the folder. */
function loadAuthority(folder: string, name: string): Authority {
  return {
    issueCertificate: async (file, commonName, altNames) => {
      const certAndKeyPaths = {
        cert: path.join(folder, `${file}.crt`),
        key: await writePrivateKeyFile(folder, file),
      };
      const csrPath = path.join(folder, `${file}.csr`);
      const extensionsFile = path.join(folder, `${file}.ext`);
      await writeFile(
        extensionsFile,
        `subjectAltName=${altNames}\nextendedKeyUsage=serverAuth,clientAuth\nkeyUsage=digitalSignature\n`,
      );
      await run('openssl', [
        'req',
        '-new',
        '-key',
        certAndKeyPaths.key,
        '-subj',
        `/CN=${commonName}`,
        '-out',
        csrPath,
      ]);
      await run('openssl', [
        ...['x509', '-req', '-in', csrPath, '-days', '30', '-extfile', extensionsFile],
        ...['-CA', `${folder}/${name}.crt`, '-CAkey', `${folder}/${name}.key`],
        ...['-set_serial', String(Date.now()), '-out', certAndKeyPaths.cert],
      ]);
      return certAndKeyPaths;
    },
  };
}

/** Writes a key in the format of `openssl ecparam`, but ten times faster. */
async function writePrivateKeyFile(folder: string, name: string): Promise<string> {
  const file = path.join(folder, `${name}.key`);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  await writeFile(file, privateKey.export({ type: 'sec1', format: 'pem' }), { mode: 0o600 });
  return file;
}
