import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { LICENCES } from './build.ts';

export interface Contents {
  /** The folder with the release archive's content. */
  readonly archive: string;
  /** A build that runs on this machine, used to generate the completions and the manual page. */
  readonly program: string;
  /** The version as Debian and RPM write it. */
  readonly version: string;
  /** The architecture as the package format names it. */
  readonly architecture: string;
}

export const SUMMARY = 'backup and disaster recovery for etcd';
export const DESCRIPTION = `Takes snapshots of a running etcd cluster, verifies them against the hashes of
its members, and stores them encrypted and deduplicated on disk, S3,
Azure Blob Storage or SFTP. Supports point-in-time recovery.

The package includes its own Node.js, and a systemd service and timer that
back up the host's etcd every hour once they are configured and enabled.`;

/**
 * Writes the files that the Debian package and the RPM share below `root`.
 *
 * @param zshFolder the distribution's folder for completions, in /usr/share/zsh
 */
export function writeSystemFiles(
  { archive: archiveContentFolder, program: programFolder }: Contents,
  root: string,
  zshFolder: string,
): void {
  for (const archiveEntryName of ['etcd-kloset', 'lib', LICENCES])
    cpSync(
      path.join(archiveContentFolder, archiveEntryName),
      path.join(root, 'usr/lib/etcd-kloset', archiveEntryName),
      { recursive: true },
    );
  mkdirSync(path.join(root, 'usr/bin'));
  symlinkSync('../lib/etcd-kloset/etcd-kloset', path.join(root, 'usr/bin/etcd-kloset'));
  for (const unit of readdirSync(path.join(archiveContentFolder, 'systemd'))) {
    const text = readFileSync(path.join(archiveContentFolder, 'systemd', unit), 'utf8');
    writePackageFile(root, `usr/lib/systemd/system/${unit}`, text.replace('/opt/etcd-kloset/', '/usr/bin/'));
  }
  const runProgram = (...words: string[]): string =>
    execFileSync(process.execPath, [path.join(programFolder, 'etcd-kloset.js'), ...words], {
      encoding: 'utf8',
    });
  const completionPathByShell = {
    bash: 'usr/share/bash-completion/completions/etcd-kloset',
    zsh: `usr/share/zsh/${zshFolder}/_etcd-kloset`,
    fish: 'usr/share/fish/vendor_completions.d/etcd-kloset.fish',
  };
  for (const [shell, name] of Object.entries(completionPathByShell))
    writePackageFile(root, name, runProgram('completion', shell));
  const manualPage = gzipSync(formatManualPage(runProgram('--help')), { level: 9 });
  writePackageFile(root, 'usr/share/man/man1/etcd-kloset.1.gz', manualPage);
}

export function writePackageFile(root: string, name: string, content: string | Buffer): void {
  mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
  writeFileSync(path.join(root, name), content);
}

/** Wraps the help text as a manual page, escaping what roff would interpret. */
function formatManualPage(help: string): string {
  const escapedHelpText = help
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll(/^(?=[.'])/gm, '\\&');
  return `.TH ETCD\\-KLOSET 1
.SH NAME
etcd\\-kloset \\- backup and disaster recovery for etcd
.SH DESCRIPTION
.nf
${escapedHelpText}.fi
`;
}
