import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, cpSync, globSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { LICENCES } from './build.ts';
import { type Contents, DESCRIPTION, SUMMARY, writePackageFile, writeSystemFiles } from './system-files.ts';

const COPYRIGHT = `Copyright: the authors of etcd-kloset
License: Apache-2.0, which is in /usr/share/common-licenses/Apache-2.0

The third-party software in this program is listed with its licences in
/usr/lib/etcd-kloset/${LICENCES}.
`;

/**
 * Builds a Debian package from the archive's content. It needs neither dpkg nor root.
 *
 * @param workFolder an empty folder for intermediate files
 */
export function makeDeb(contents: Contents, workFolder: string, file: string): void {
  const { version, architecture } = contents;
  const [packageRootFolder, controlFolder] = [
    path.join(workFolder, 'root'),
    path.join(workFolder, 'control'),
  ];
  writeSystemFiles(contents, packageRootFolder, 'vendor-completions');
  writePackageFile(packageRootFolder, 'usr/share/doc/etcd-kloset/copyright', COPYRIGHT);
  writePackageFile(
    packageRootFolder,
    'usr/share/doc/etcd-kloset/changelog.gz',
    gzipSync(formatChangelog(version), { level: 9 }),
  );

  cpSync(path.join(import.meta.dirname, 'debian'), controlFolder, { recursive: true });
  for (const script of readdirSync(controlFolder)) chmodSync(path.join(controlFolder, script), 0o755);
  const files = globSync('**', { cwd: packageRootFolder, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.join(entry.parentPath, entry.name));
  const md5Lines = files.map((each) => `${md5(each)}  ${path.relative(packageRootFolder, each)}\n`);
  writeFileSync(path.join(controlFolder, 'md5sums'), md5Lines.sort().join(''));
  const installedSizeKiB = files.reduce((sum, each) => sum + Math.ceil(statSync(each).size / 1024), 0);
  writeFileSync(
    path.join(controlFolder, 'control'),
    formatControlFile(version, architecture, installedSizeKiB),
  );

  const arMembers = [
    ['debian-binary', Buffer.from('2.0\n')],
    ['control.tar.gz', packTarGz(controlFolder)],
    ['data.tar.gz', packTarGz(packageRootFolder)],
  ] as const;
  writeFileSync(file, Buffer.concat([Buffer.from('!<arch>\n'), ...arMembers.flatMap(encodeArMember)]));
}

function formatControlFile(version: string, architecture: string, kilobytes: number): string {
  return `Package: etcd-kloset
Version: ${version}
Architecture: ${architecture}
Maintainer: ${readMaintainer()}
Installed-Size: ${kilobytes}
Depends: libc6 (>= 2.28), libstdc++6 (>= 5.2)
Section: admin
Priority: optional
Description: ${SUMMARY}
${DESCRIPTION.replace(/^$/gm, '.').replace(/^/gm, ' ')}
`;
}

/** Reads the maintainer from the variables that Debian's own tools use. */
function readMaintainer(): string {
  const { DEBFULLNAME = 'etcd-kloset', DEBEMAIL = 'etcd-kloset@localhost' } = process.env;
  return `${DEBFULLNAME} <${DEBEMAIL}>`;
}

function formatChangelog(version: string): string {
  const date = new Date().toUTCString().replace('GMT', '+0000');
  return `etcd-kloset (${version}) stable; urgency=medium

  * See CHANGELOG.md in the repository.

 -- ${readMaintainer()}  ${date}
`;
}

function md5(file: string): string {
  return createHash('md5').update(readFileSync(file)).digest('hex');
}

function packTarGz(folder: string): Buffer {
  const tarFlags = ['--owner=0', '--group=0', '--numeric-owner', '--mode=u+rw,go=rX', '--sort=name'];
  return execFileSync('tar', ['-C', folder, ...tarFlags, '-czf', '-', '.'], { maxBuffer: 2 ** 30 });
}

/** Encodes one file of an `ar` archive: a 60-byte header, and the content padded to an even length. */
function encodeArMember([name, content]: readonly [string, Buffer]): Buffer[] {
  const headerFields = [name.padEnd(16), '0'.padEnd(12), '0'.padEnd(6), '0'.padEnd(6), '100644'.padEnd(8)];
  const paddedSizeField = String(content.length).padEnd(10);
  return [
    Buffer.from(`${headerFields.join('')}${paddedSizeField}\`\n`),
    content,
    Buffer.alloc(content.length % 2, '\n'),
  ];
}
