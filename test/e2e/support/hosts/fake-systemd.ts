import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/**
 * Gives a simulated host a `systemctl` that runs the `ExecStart` of its unit files. Timers never fire, and there is no sandbox:
 * `npm run test:cluster` tests both. Without a runtime folder, the follower's service leaves all monitoring to the status unit.
 * The id of a running service's process is in `run/UNIT.pid`. A test can
 * make a service fail or wait with shell commands in `run/UNIT.before`.
 */
export function installFakeSystemd(root: string): void {
  const systemctl = `#!/bin/sh
cd '${root}'
execute() {
  mkdir -p "var/lib/$1"
  if [ -f "run/$1.before" ]; then . "./run/$1.before"; fi
  exec env -i PATH=/usr/bin:/bin HOME="$PWD/root" STATE_DIRECTORY="$PWD/var/lib/$1" AWS_EC2_METADATA_DISABLED=true \\
    ETCD_KLOSET_HOST_CONFIG="$PWD/etc/etcd-kloset" $(grep -qs ATTACH_PRESET etc/etcd-kloset/backup.env && echo "ETCD_KLOSET_ATTACH_ROOT=$PWD") \\
    $(sed -n "s#^ExecStart=#$PWD#p" "etc/systemd/system/$1") </dev/null >>"run/$1.log" 2>&1
}
is_running() { grep -qs '^State:.[RSD]' "/proc/$(cat "run/$1.pid" 2>/dev/null || echo none)/status"; }
start() {
  case $1 in
    *.timer) touch "run/$1.active" ;;
    etcd-follow.service) is_running "$1" || { execute "$1" & echo $! >"run/$1.pid"; } ;;
    *) rm -f "run/$1.failed"; (execute "$1") || { touch "run/$1.failed"; exit 1; } ;;
  esac
}
stop() {
  if is_running "$1"; then kill "$(cat "run/$1.pid")"; fi
  while is_running "$1"; do sleep 0.1; done
  rm -f "run/$1.active" "run/$1.pid"
}
verb=$1; shift
if [ "$verb" = --version ]; then echo "systemd $(cat run/systemd/version 2>/dev/null || echo 257)"; fi
for unit; do
  case $verb:$unit in
    *:--*) ;;
    start:* | stop:*) $verb "$unit" ;;
    enable:*) touch "run/$unit.enabled"; start "$unit" ;;
    disable:*) rm "run/$unit.enabled" ;;
    reset-failed:*) rm "run/$unit.failed" ;;
    try-restart:*) if is_running "$unit"; then stop "$unit"; start "$unit"; fi ;;
    show:*)
      if [ -f "run/$unit.enabled" ]; then echo UnitFileState=enabled; fi
      if [ -f "run/$unit.failed" ]; then echo ActiveState=failed; fi
      if [ -f "run/$unit.active" ] || is_running "$unit"; then echo ActiveState=active; fi ;;
    *) echo "no $verb" >&2; exit 1 ;;
  esac
done
`;
  mkdirSync(path.join(root, 'run/systemd/system'), { recursive: true });
  writeFileSync(path.join(root, 'bin/systemctl'), systemctl, { mode: 0o755 });
  writeFileSync(path.join(root, 'bin/journalctl'), `#!/bin/sh\ntail -n 12 "${root}/run/$2.log"\n`, {
    mode: 0o755,
  });
}
