import { execFileSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { LICENCES } from './build.ts';
import { type Contents, DESCRIPTION, SUMMARY, writeSystemFiles } from './system-files.ts';

const TIMERS =
  "etcd-backup.timer 'etcd-backup@*.timer' etcd-kloset-status.timer etcd-kloset-maintenance.timer";
const FOLLOWERS = "etcd-follow.service 'etcd-follow@*.service'";

/**
 * Builds an RPM from the archive's content, with `rpmbuild`.
 *
 * @param workFolder an empty folder for intermediate files
 */
export function makeRpm(contents: Contents, workFolder: string, file: string): void {
  const packageRootFolder = path.join(workFolder, 'root');
  writeSystemFiles(contents, packageRootFolder, 'site-functions');
  cpSync(
    path.join(contents.archive, 'LICENSE'),
    path.join(packageRootFolder, 'usr/share/licenses/etcd-kloset/LICENSE'),
  );
  const spec = path.join(workFolder, 'etcd-kloset.spec');
  writeFileSync(spec, formatSpec(contents.version, packageRootFolder));
  const macros = { _topdir: workFolder, _rpmdir: path.dirname(file), _build_name_fmt: path.basename(file) };
  const defineArguments = Object.entries(macros).flatMap(([name, value]) => ['--define', `${name} ${value}`]);
  execFileSync('rpmbuild', [
    '-bb',
    '--quiet',
    '--target',
    `${contents.architecture}-linux`,
    ...defineArguments,
    spec,
  ]);
}

/** In the scripts, `$1` is the number of versions that remain installed, so 0 means removal. */
function formatSpec(version: string, root: string): string {
  return `%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio

Name: etcd-kloset
Version: ${version}
Release: 1
Summary: ${SUMMARY}
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= 2.28, libstdc++

%description
${DESCRIPTION}
/usr/lib/etcd-kloset/${LICENCES} lists the third-party software.

%install
mkdir -p '%{buildroot}'
cp -a '${root}/.' '%{buildroot}'
chmod -R u+rw,go=rX '%{buildroot}'

%files
/usr/bin/etcd-kloset
/usr/lib/etcd-kloset
/usr/lib/systemd/system/*
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
/usr/share/man/man1/*
%license /usr/share/licenses/etcd-kloset

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl stop ${TIMERS} etcd-backup.service 'etcd-backup@*.service' ${FOLLOWERS} || true
fi

%postun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi

%posttrans
# A running follower loads code on demand, so it must not outlive the files of its version.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  systemctl try-restart ${FOLLOWERS} || true
fi
`;
}
