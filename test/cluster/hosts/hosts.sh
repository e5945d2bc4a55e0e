#!/bin/bash
# Runs test hosts on one Linux machine, as root, without virtual machines. HOSTS_DIR names the instance; there may be several.
#
#   hosts.sh create LAYERS         makes an empty instance; LAYERS is what `layers.sh build` prints
#   hosts.sh blank HOST            boots HOST from a new disk that has programs and images, but no cluster
#   hosts.sh bare HOST             the same without images
#   hosts.sh off HOST | on HOST    cuts the power | boots from the same disk
#   hosts.sh exec HOST COMMAND…    runs a command as root on HOST
#   hosts.sh save FOLDER           powers all hosts off and copies their disks to FOLDER
#   hosts.sh load FOLDER           replaces all hosts by those in FOLDER and boots them
#   hosts.sh down                  stops all hosts and deletes the instance
#   hosts.sh guard                 runs `down` when its standard input closes
#
# A host is a Debian tree with systemd as process 1, in its own network, mount, UTS, IPC, PID and cgroup namespaces. It has no
# route to the machine's network, its cgroups are below the caller's, and kernel settings outside its own network are read-only.
#
# `desk` (10.77.0.1) is the operator's workstation, the switch, and the load balancer of the API servers. cpN is 10.77.0.1N and wN
# is 10.77.0.2N. From desk, ssh reaches every host as root and as `admin`, who may use sudo. HOSTS_DIR/share is /share everywhere.
set -euo pipefail
SELF=$(readlink -f "${BASH_SOURCE[0]}")
. "${SELF%/*}/common.sh"
DIR=${HOSTS_DIR:-}
NET=10.77.0

number() { case $1 in desk) echo 1 ;; cp[1-9]) echo "1${1#cp}" ;; w[1-9]) echo "2${1#w}" ;; *) die "$1 is not a valid host name" ;; esac; }
hosts() { ls "$DIR/hosts"; }
nodes() { hosts | grep -vx desk || true; }
born() { sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | cut -d' ' -f20; }
pid_of() { # prints the pid of the host's systemd, unless that pid was reused
  local pid time
  [ -f "$DIR/hosts/$1/pid" ] && read -r pid time <"$DIR/hosts/$1/pid" && [ "$(born "$pid")" = "$time" ] && echo "$pid"
}
is_off() { ! pid_of "$1"; }
cgroups() { sed "s|\$|-$1|" "$DIR/cgroups"; }

new_disk() {
  local host=$1 home=$DIR/hosts/$1 top=$DIR/hosts/$1/disk unit each units=(containerd kubelet)
  rm -rf "$home"; mkdir -p "$top/etc/systemd/system/multi-user.target.wants" "$top/share" "$home"/{work,root}
  cp -a "${LAYERS##*:}/var" "$home/var" # /var is a plain folder, because containerd cannot put its overlays on an overlay.
  echo "$host" >"$top/etc/hostname"; tr -d - </proc/sys/kernel/random/uuid >"$top/etc/machine-id"
  { echo "127.0.0.1 localhost"; for each in desk cp{1..9} w{1..9}; do echo "$NET.$(number "$each") $each"; done; } >"$top/etc/hosts"
  if [ "$host" = desk ]; then
    units=(haproxy)
    {
      printf 'global\n maxconn 1000\ndefaults\n mode tcp\n timeout connect 5s\n timeout client 1h\n timeout server 1h\n timeout check 10s\n option redispatch\n'
      printf 'listen api\n bind :6443\n'
      for each in {1..5}; do echo " server cp$each $NET.1$each:6443 check inter 2s on-marked-down shutdown-sessions"; done
    } | put "$top/etc/haproxy/haproxy.cfg"
  else
    # With its default list of folders, containerd finds no mirror.
    { cat "$(cut -d: -f2 <<<"$LAYERS")/etc/containerd/config.toml"
      printf '[plugins."io.containerd.grpc.v1.cri".registry]\n  config_path = "/etc/containerd/certs.d"\n'
    } | put "$top/etc/containerd/config.toml"
    put "$top/etc/cni/net.d/10-pods.conflist" <<END
{"cniVersion":"0.4.0","name":"pods","plugins":[{"type":"ptp","ipam":{"type":"host-local","dataDir":"/run/cni-ipam",
 "subnet":"10.244.$(number "$host").0/24","routes":[{"dst":"0.0.0.0/0"}]}}]}
END
  fi
  for unit in "${units[@]}"; do ln -s "/lib/systemd/system/$unit.service" "$top/etc/systemd/system/multi-user.target.wants/"; done
}

boot() { # Runs as process 1 of the new namespaces, while /proc is still the machine's.
  local host=$1 home=$DIR/hosts/$1 root=$DIR/hosts/$1/root n pid desk each name kind options
  n=$(number "$host"); read -r pid _ </proc/self/stat
  hostname "$host"; ip link set lo up
  if [ "$host" = desk ]; then
    ip link add lan address 02:77:00:00:00:01 type bridge; ip addr add "$NET.1/24" dev lan; ip link set lan up
  else
    desk=/proc/$(pid_of desk)/ns/net
    ip link add eth0 address "02:77:00:00:00:$n" type veth peer name "to-$host" netns "$desk"
    nsenter --net="$desk" ip link set "to-$host" master lan up
    ip addr add "$NET.$n/24" dev eth0; ip link set eth0 up; ip route add default via "$NET.1"
    echo 1 >/proc/sys/net/ipv4/ip_forward
  fi
  for each in 1{1..9} 2{1..9}; do [ "$each" = "$n" ] || ip route add "10.244.$each.0/24" via "$NET.$each"; done

  mount -t overlay disk -o "lowerdir=$LAYERS,upperdir=$home/disk,workdir=$home/work" "$root"
  mount --bind "$home/var" "$root/var"; mount --bind "$DIR/share" "$root/share"
  mount -t tmpfs -o mode=755 run "$root/run"
  mount -t tmpfs -o mode=755 dev "$root/dev"; mkdir "$root"/dev/{pts,shm}
  for each in null zero full random urandom tty; do cp -a "/dev/$each" "$root/dev/"; done
  mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 pts "$root/dev/pts"; mount -t tmpfs shm "$root/dev/shm"
  ln -s pts/ptmx "$root/dev/ptmx"; ln -s null "$root/dev/kmsg"; ln -s /proc/self/fd "$root/dev/fd"
  ln -s fd/0 "$root/dev/stdin"; ln -s fd/1 "$root/dev/stdout"; ln -s fd/2 "$root/dev/stderr"

  mount -t proc proc "$root/proc"
  mount --bind "$root/proc/sys" "$root/proc/sys"; mount --bind "$root/proc/sys/net" "$root/proc/sys/net"
  mount -o remount,bind,ro "$root/proc/sys"
  # The kubelet requires these kernel settings, so the host sees files with those values. Each boot gets its own boot id.
  mkdir "$root/run/settings"
  for each in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 \
    kernel/keys/root_maxbytes=25000000 "kernel/random/boot_id=$(cat /proc/sys/kernel/random/uuid)"; do
    name=${each%=*}; echo "${each#*=}" >"$root/run/settings/${name##*/}"
    mount --bind "$root/run/settings/${name##*/}" "$root/proc/sys/$name"
  done
  mount -t sysfs -o ro sys "$root/sys"; mount -t tmpfs -o mode=755 cgroups "$root/sys/fs/cgroup"
  while read -r each kind options; do
    mkdir "$root$each"; mount -t "$kind" -o "$options" cgroup "$root$each"
  done <"$DIR/hierarchies"

  echo "$pid $(born "$pid")" >"$home/pid"
  cd "$root"; mkdir -p .old; pivot_root . .old; hash -r; umount -l /.old; rmdir /.old; mount --make-rshared /
  exec env -i container=hosts PATH="$HOST_PATH" setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog /lib/systemd/systemd
}

on() {
  local host=$1 each
  [ -d "$DIR/hosts/$host" ] || die "there is no host $host"
  is_off "$host" >/dev/null || return 0
  (
    for each in $(cgroups "$host"); do
      mkdir -p "$each"
      if [ -f "$each/cpuset.cpus" ]; then cat "$each/../cpuset.cpus" >"$each/cpuset.cpus"; cat "$each/../cpuset.mems" >"$each/cpuset.mems"; fi
      echo "$BASHPID" >"$each/cgroup.procs"
    done
    HOSTS_DIR=$DIR exec setsid --fork unshare --net --mount --uts --ipc --cgroup --pid --fork bash "$SELF" boot "$host"
  ) </dev/null >"$DIR/hosts/$host/boot.log" 2>&1
  within 180 run "$host" systemctl is-active multi-user.target || die "$host did not boot: $(tail -n 3 "$DIR/hosts/$host/boot.log")"
}

thaw_and_test() { # runc freezes a container while it starts it, and a frozen process survives SIGKILL until it is thawed.
  local each
  for each in $(cgroups "$1" | grep freezer); do find "$each" -name freezer.state -exec sh -c 'echo THAWED | tee "$@"' sh {} +; done
  is_off "$1"
}

off() {
  local host=$1 pid desk each
  if pid=$(pid_of "$host"); then
    # Killing process 1 kills the whole PID namespace.
    kill -KILL "$pid"; within 120 thaw_and_test "$host" || die "$host does not stop"
  fi
  if desk=$(pid_of desk); then nsenter -t "$desk" -n ip link del "to-$host" 2>/dev/null || true; fi
  for each in $(cgroups "$host"); do
    [ ! -d "$each" ] || within 20 find "$each" -depth -type d -exec rmdir {} + || say "cannot remove the cgroup $each"
  done
}

run() {
  local host=$1 pid; shift
  pid=$(pid_of "$host") || { say "$host is off"; return 1; }
  nsenter -t "$pid" -a setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog \
    env -i -C /root HOME=/root TERM="${TERM:-dumb}" PATH="$HOST_PATH" KUBECONFIG=/etc/kubernetes/admin.conf "$@"
}

bare() {
  local host=$1
  off "$host"; new_disk "$host"; on "$host"
  if [ "$host" = desk ]; then
    # All hosts share the host key of the Debian layer.
    run desk sh -ec 'mkdir -p -m 700 .ssh; ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519
      echo "cp?,w? $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >.ssh/known_hosts'
    return
  fi
  run desk cat .ssh/id_ed25519.pub | run "$host" sh -ec 'mkdir -p -m 700 .ssh; cat >.ssh/authorized_keys
    useradd -m -p "*" admin; cp -r .ssh ~admin/; chown -R admin: ~admin/.ssh; echo "admin ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/admin'
  within 120 run "$host" ctr version || die "containerd does not run on $host"
}

blank() {
  bare "$1"
  [ "$1" = desk ] || run "$1" sh -ec 'for each in /opt/images/*.tar; do ctr -n k8s.io images import "$each"; done' >/dev/null
}

# Image layers never change, so copies of a disk share them as hard links. That makes a copy take about a second.
copy_disk() { # FROM TO
  local shared=(var/lib/containerd/io.containerd.{content.v1.content,snapshotter.v1.overlayfs/snapshots}) each
  mkdir -p "$2"/{work,root}
  tar -C "$1" --sparse --xattrs --xattrs-include='trusted.*' --numeric-owner --warning=no-file-ignored "${shared[@]/#/--exclude=}" -cf - disk var |
    tar -C "$2" --xattrs --xattrs-include='trusted.*' --numeric-owner -xpf -
  for each in "${shared[@]}"; do
    [ ! -d "$1/$each" ] || cp -al "$1/$each" "$2/$each" 2>/dev/null || cp -aT --remove-destination "$1/$each" "$2/$each"
  done
}

all_off() { local host; for host in $(nodes) desk; do off "$host"; done; }

save() {
  local host
  all_off
  for host in $(hosts); do copy_disk "$DIR/hosts/$host" "$1/$host"; done
}

load() {
  local host pids=() pid
  all_off; rm -rf --one-file-system "$DIR/hosts"
  for host in $(ls "$1"); do copy_disk "$1/$host" "$DIR/hosts/$host"; done
  on desk
  for host in $(nodes); do on "$host" & pids+=($!); done
  for pid in "${pids[@]}"; do wait "$pid"; done
}

create() {
  local id place kind options own
  mkdir -p "$DIR"/{hosts,share}; echo "$1" >"$DIR/layers"
  # In each hierarchy a host gets a cgroup below the caller's, so the caller's limits apply to it.
  id=hosts-$(echo "$DIR" | sha256sum | cut -c1-8); : >"$DIR/cgroups"; : >"$DIR/hierarchies"
  while read -r _ place kind options _; do
    options=${options#*relatime}; options=${options#,}; own=$options
    [ "$kind" = cgroup ] || { own=; options=rw; }
    echo "$place $kind $options" >>"$DIR/hierarchies"
    own=$(awk -F: -v want="${own#xattr,}" '$2 == want { print $3 }' /proc/self/cgroup)
    echo "$place${own%/}/$id" >>"$DIR/cgroups"
  done < <(grep -E '^[^ ]+ /sys/fs/cgroup/[^ /]+ cgroup2? ' /proc/self/mounts)
}

down() { all_off; rm -rf --one-file-system "$DIR"; }
guard() { cat >/dev/null; [ ! -d "$DIR" ] || down; }

command=${1:-help}; shift || true
case $command in
  create) [ -n "$DIR" ] && [ ! -e "$DIR/hosts" ] || die "HOSTS_DIR must name a new folder"
    create "$@" ;;
  bare | blank | on | off | exec | save | load | down | guard | boot)
    [ -f "$DIR/layers" ] || die "HOSTS_DIR names no instance"
    DIR=$(readlink -f "$DIR"); LAYERS=$(cat "$DIR/layers")
    "${command/exec/run}" "$@" ;;
  *) usage ;;
esac
