/* Recognises a host's identity by its content, because a folder can hold copies of it under any name. */
import { isUtf8 } from 'node:buffer';
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { type AttachedFile } from '@etcd-kloset/restore';

export interface HostIdentity {
  readonly name: string;
  readonly address: string;
}

const PEM_BLOCK = /-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g;
const EMBEDDED_PEM = /(?<=client-(?:certificate|key)-data"?: *"?)[\w+/=]+/g;

/**
 * Lists the files that another host must not get: the certificates of this host or of any kubelet, their private keys,
 * and binary files that nothing mounts, because those can be archives of the former. A file stays if another file names
 * its path, because the program that reads it would not start without it.
 */
export function listIdentityFiles(files: readonly AttachedFile[], host: HostIdentity): string[] {
  const contents = files.map((file) => ({ ...file, ...readContent(file.bytes) }));
  const certificates = contents.flatMap((file) => file.certificates).filter((each) => namesHost(each, host));
  const isNamedElsewhere = (name: string): boolean =>
    contents.some(({ text }) => text.split(/[\s"'=,;]+/).includes(`/${name}`));
  return contents
    .filter(
      (file) =>
        file.certificates.some((certificate) => certificates.includes(certificate)) ||
        file.keys.some((key) => certificates.some((certificate) => certificate.checkPrivateKey(key))) ||
        (file.isMounted !== true && !isUtf8(file.bytes) && !file.name.includes('manifests/')),
    )
    .map(({ name }) => name)
    .filter((name) => !isNamedElsewhere(name));
}

function namesHost(certificate: X509Certificate, { name, address }: HostIdentity): boolean {
  if (certificate.ca) return false;
  // oxlint-disable-next-line typescript/no-unnecessary-condition -- a certificate can have no subject at all
  const commonName = /^CN=(.*)$/m.exec(certificate.subject ?? '')?.[1];
  const altNames = certificate.subjectAltName?.split(', ') ?? [];
  return (
    commonName === name ||
    commonName?.startsWith('system:node:') === true ||
    [name, address].some((each) => altNames.includes(`DNS:${each}`)) ||
    (isIP(address) !== 0 && certificate.checkIP(address) !== undefined)
  );
}

function readContent(bytes: Uint8Array): {
  text: string;
  certificates: X509Certificate[];
  keys: KeyObject[];
} {
  const text = Buffer.from(bytes).toString();
  const embedded = (text.match(EMBEDDED_PEM) ?? []).map((data) => Buffer.from(data, 'base64').toString());
  const certificates: X509Certificate[] = [];
  const keys: KeyObject[] = [];
  for (const [block, kind] of [text, ...embedded].join('\n').matchAll(PEM_BLOCK)) {
    try {
      if (kind === 'CERTIFICATE') certificates.push(new X509Certificate(block));
      else if (kind!.endsWith('PRIVATE KEY') && kind !== 'ENCRYPTED PRIVATE KEY')
        keys.push(createPrivateKey(block));
    } catch {
      // A damaged block identifies nothing.
    }
  }
  return { text, certificates, keys };
}
