/* What a blank host needs besides the restored files, if its etcd runs under systemd. */
import { randomBytes, X509Certificate } from 'node:crypto';
import { chown, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { getCaKeyFile, type HostTls } from '@etcd-kloset/hosts';
import { DAY_MS } from '@etcd-kloset/timing';
import { RecoverError } from '../errors.ts';
import { type HostContext } from '../host-context.ts';
import { runSystemctl } from './host-control.ts';
import { type RecoverableMember } from './member-folders.ts';
import { runOnHost } from './run-on-host.ts';

/** Journals store this object. */
export interface EtcdUnitSetup {
  /** The certificates to issue. */
  readonly certificates: readonly MemberCertificate[];
  /** The restored files that etcd itself reads, and that must therefore belong to its user. */
  readonly ownedFiles: readonly string[];
  /** Set if etcd's package is installed: its default configuration files, which the backup's replace. */
  readonly packageFiles?: readonly string[] | undefined;
}

export interface MemberCertificate extends HostTls {
  /** That of the lost member's certificate, because etcd can use it as a user name or to admit peers. */
  readonly commonName: string;
  /** In the syntax of OpenSSL, such as `IP:10.0.0.1`. */
  readonly altNames: readonly string[];
}

/** The certificate is valid for as long as its authority, because nothing renews it. */
export async function issueMemberCertificate(
  { signal }: HostContext,
  { caFile, certFile, keyFile, commonName, altNames }: MemberCertificate,
): Promise<void> {
  const [requestFile, extensionFile] = [`${certFile}.csr`, `${certFile}.extensions`];
  const days = Math.floor((+new X509Certificate(await readFile(caFile)).validToDate - Date.now()) / DAY_MS);
  for (const file of [certFile, keyFile]) await mkdir(path.dirname(file), { recursive: true });
  await writeFile(keyFile, '', { mode: 0o600 });
  await writeFile(
    extensionFile,
    `subjectAltName=${altNames.join(',')}\nextendedKeyUsage=serverAuth,clientAuth\n`,
  );
  const subject = `/CN=${commonName.replaceAll('/', '\\/')}`;
  const authority = ['-CA', caFile, '-CAkey', getCaKeyFile(caFile), '-passin', 'pass:'];
  const terms = ['-days', String(Math.max(1, days)), '-set_serial', `0x${randomBytes(16).toString('hex')}`];
  try {
    for (const args of [
      [
        'req',
        '-new',
        '-newkey',
        'rsa:2048',
        '-nodes',
        '-subj',
        subject,
        '-keyout',
        keyFile,
        '-out',
        requestFile,
      ],
      [
        'x509',
        '-req',
        '-in',
        requestFile,
        ...authority,
        ...terms,
        '-extfile',
        extensionFile,
        '-out',
        certFile,
      ],
    ]) {
      const { ok, stderr } = await runOnHost('openssl', args, signal);
      if (!ok)
        throw new RecoverError('recover.host-failed', `openssl could not issue ${certFile}: ${stderr}`, {
          advice: 'Install openssl or remove the cause, then run the same command again.',
        });
    }
  } finally {
    for (const file of [requestFile, extensionFile]) await rm(file, { force: true });
  }
}

/** Call it only when etcd has its data, because a reboot starts an enabled unit. */
export async function enableEtcdUnit(
  { signal }: HostContext,
  { unit, owner }: RecoverableMember,
  { ownedFiles }: EtcdUnitSetup,
): Promise<void> {
  for (const file of ownedFiles.flatMap((each) => [path.dirname(each), each])) {
    const isReadableByAll = ((await stat(file)).mode & 0o004) !== 0;
    if (!isReadableByAll) await chown(file, owner!.uid, owner!.gid);
  }
  await runSystemctl(['enable', unit!], signal);
}
