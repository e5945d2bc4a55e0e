#!/bin/bash
# Builds the read-only layers that test hosts boot from. Each layer is built once and kept in the cache.
#
#   layers.sh build CACHE ETCD_BIN CONTAINERD_BIN [KUBERNETES [KUBERNETES_BIN]]
#                                                    prints the layers, topmost first, as an overlayfs `lowerdir`
#   layers.sh image NAME TREE ARCHIVE [ENTRYPOINT]   packs a folder as an OCI archive; ENTRYPOINT is '"a","b"'
#                                                    IMAGE_CONFIG may hold the whole `config` object as JSON
#
# The layers are a Debian tree, the containerd in CONTAINERD_BIN, the Kubernetes programs and images (from conda-forge or
# KUBERNETES_BIN), and an etcd image made from the programs in ETCD_BIN. No public container registry is needed.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
# Raise this number when the content of a layer changes, so that cached layers are rebuilt.
GENERATION=1
PACKAGES=systemd,systemd-sysv,dbus,containerd,runc,containernetworking-plugins,iptables,iproute2,procps,curl,ca-certificates
PACKAGES+=,busybox-static,catatonit,haproxy,jq,openssh-server,openssh-client,sudo

build_debian() {
  local mirror tool=$CACHE/debootstrap new=$DEBIAN.new unit
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p | grep .) ||
    die "apt knows no Debian mirror: run apt-get update"
  rm -rf "$tool" "$new"; mkdir -p "$tool"
  (cd "$tool" && apt-get download debootstrap >/dev/null 2>&1 && dpkg -x debootstrap_*.deb .) || die "cannot download debootstrap"
  DEBOOTSTRAP_DIR=$tool/usr/share/debootstrap unshare --mount --uts --ipc --pid --fork \
    "$tool/usr/sbin/debootstrap" --variant=minbase --include="$PACKAGES" bookworm "$new" "$mirror" \
    >"$CACHE/debootstrap.log" 2>&1 || die "debootstrap failed: see $CACHE/debootstrap.log"
  rm -rf "$new"/var/cache/apt/archives/*.deb "$new"/var/lib/apt/lists/*_* "$new/var/lib/dbus/machine-id"
  rm -f "$new"/etc/systemd/system/*.wants/{containerd,haproxy}.service
  : >"$new/etc/machine-id"; : >"$new/etc/resolv.conf"
  # Mask every unit that would touch the machine's kernel, disks or console.
  for unit in systemd-{sysctl,binfmt,modules-load,remount-fs,pstore,random-seed,logind,firstboot}.service systemd-journald-audit.socket \
    proc-sys-fs-binfmt_misc.{auto,}mount sys-kernel-{config,debug,tracing}.mount sys-fs-fuse-connections.mount dev-hugepages.mount \
    getty.target console-getty.service {fstrim,e2scrub_all,apt-daily,apt-daily-upgrade,dpkg-db-backup}.timer e2scrub_reap.service; do
    ln -sf /dev/null "$new/etc/systemd/system/$unit"
  done
  rm -rf "$tool"; mv "$new" "$DEBIAN"
}

image() { # NAME TREE ARCHIVE [ENTRYPOINT]
  local name=$1 tree=$2 archive=$3 entry=${4:-} work layer config manifest arch
  work=$(mktemp -d "$archive.XXXX"); mkdir -p "$work/blobs/sha256"; arch=$(dpkg --print-architecture)
  blob() { # Moves the file `new` into the blob folder and prints its descriptor.
    local sum size; sum=$(sha256sum <"$work/new" | cut -c1-64); size=$(stat -c %s "$work/new")
    mv "$work/new" "$work/blobs/sha256/$sum"
    echo "\"mediaType\":\"application/vnd.oci.image.$1\",\"size\":$size,\"digest\":\"sha256:$sum\""
  }
  tar -C "$tree" --numeric-owner -cf "$work/new" .; layer=$(blob layer.v1.tar)
  config="{\"Env\":[\"PATH=$HOST_PATH\"],\"Entrypoint\":[$entry]}"
  echo "{\"architecture\":\"$arch\",\"os\":\"linux\",\"config\":${IMAGE_CONFIG:-$config},\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[${layer##*\"digest\":}]}}" >"$work/new"
  config=$(blob config.v1+json)
  echo "{\"schemaVersion\":2,\"mediaType\":\"application/vnd.oci.image.manifest.v1+json\",\"config\":{$config},\"layers\":[{$layer}]}" >"$work/new"
  manifest=$(blob manifest.v1+json)
  echo "{\"schemaVersion\":2,\"manifests\":[{$manifest,\"annotations\":{\"io.containerd.image.name\":\"$name\"}}]}" >"$work/index.json"
  echo '{"imageLayoutVersion":"1.0.0"}' >"$work/oci-layout"
  # `docker load` reads manifest.json instead of index.json.
  echo "[{\"Config\":\"blobs/sha256/${config: -65},\"RepoTags\":[\"$name\"],\"Layers\":[\"blobs/sha256/${layer: -65}]}]" >"$work/manifest.json"
  tar -C "$work" -cf "$archive" oci-layout index.json manifest.json blobs; rm -rf "$work"
}

add_program() { # TREE FILE DESTINATION: copies a program and the libraries that it needs
  local lib
  install -D "$2" "$1$3"; install "$2" "$DEBIAN/tmp/program"
  # /bin/true supplies the loader, which ldd omits for a program without libraries.
  for lib in $(chroot "$DEBIAN" ldd /tmp/program /bin/true 2>/dev/null | grep -o '/[^ ]*lib[^ ]*' | sort -u); do
    mkdir -p "$1$(dirname "$lib")"; chroot "$DEBIAN" cat "$lib" >"$1$lib"; chmod 755 "$1$lib"
  done
  rm "$DEBIAN/tmp/program"
}

empty_tree() { rm -rf "$TREE"; mkdir -p "$TREE"/{etc,tmp}; chmod 1777 "$TREE/tmp"; }

build_kubernetes() {
  local conda=$CACHE/conda new=$KIT.new version name short each entry
  rm -rf "$conda" "$new"; mkdir -p "$new/opt/images"
  local bin=${1:-$conda/bin}
  [ -d "$bin" ] || micromamba create -q -y -p "$conda" --override-channels -c conda-forge \
    "kubernetes-server=$KUBERNETES" "kubernetes-node=$KUBERNETES" "kubernetes-client=$KUBERNETES" >&2
  for each in kubeadm kubelet kubectl; do install -D "$bin/$each" "$new/usr/bin/$each"; done
  version=$("$bin/kubeadm" version -o short | grep -o '^v[0-9.]*'); echo "$version" >"$new/opt/images/version"
  for name in $("$bin/kubeadm" config images list --kubernetes-version "$version") localhost/busybox:1; do
    short=${name##*/}; short=${short%:*}; entry=; empty_tree
    case $short in
      coredns) continue ;;
      etcd) echo "${name%:*}" >"$new/opt/images/etcd-repository"; continue ;;
      pause) add_program "$TREE" "$DEBIAN/usr/bin/catatonit" /pause; entry='"/pause","-P"'; echo "$name" >"$new/opt/images/pause" ;;
      busybox) install -D "$DEBIAN/bin/busybox" "$TREE/bin/busybox"; chroot "$TREE" /bin/busybox --install -s /bin ;;
      kube-proxy) add_program "$TREE" "$DEBIAN/usr/sbin/xtables-nft-multi" /usr/sbin/xtables-nft-multi
        for each in ip{,6}tables{,-save,-restore}; do ln -s xtables-nft-multi "$TREE/usr/sbin/$each"; done
        (cd "$DEBIAN" && cp -a --parents usr/lib/*/xtables lib/*/libm.so.6 "$TREE") ;&
      *) add_program "$TREE" "$bin/$short" "/usr/local/bin/$short" ;;
    esac
    image "$name" "$TREE" "$new/opt/images/$short.tar" "$entry"
  done
  rm -rf "$TREE" "$conda"
  put "$new/etc/containerd/config.toml" <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "$(cat "$new/opt/images/pause")"
  restrict_oom_score_adj = true
  disable_apparmor = true
  disable_hugetlb_controller = true
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = "/usr/lib/cni"
  conf_dir = "/etc/cni/net.d"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
  SystemdCgroup = true
END
  put "$new/usr/lib/systemd/system/kubelet.service" <<'END'
[Unit]
Description=kubelet, started with what kubeadm has written
After=containerd.service
StartLimitIntervalSec=0
[Service]
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --kubeconfig=/etc/kubernetes/kubelet.conf --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf $KUBELET_KUBEADM_ARGS
Restart=always
RestartSec=10
[Install]
WantedBy=multi-user.target
END
  mkdir -p "$new/etc/kubernetes/manifests"
  mv "$new" "$KIT"
}

build_runtime() { # CONTAINERD_BIN
  local new=$RUNTIME.new
  rm -rf "$new"; install -D -t "$new/usr/bin" "$1"/{containerd,containerd-shim-runc-v2,ctr}
  # The workstation is the mirror of every registry. The images in /opt/registry can only be pulled.
  printf '[host."http://10.77.0.1:5000"]\n  capabilities = ["pull", "resolve"]\n' | put "$new/etc/containerd/certs.d/_default/hosts.toml"
  mkdir -p "$new/opt/registry"; empty_tree
  add_program "$TREE" "$DEBIAN/usr/sbin/haproxy" /usr/local/sbin/haproxy
  image docker.io/library/haproxy:2 "$TREE" "$new/opt/registry/haproxy.tar"
  rm -rf "$TREE"; mv "$new" "$RUNTIME"
}

build_etcd() { # ETCD_BIN VERSION
  local new=$ETCD.new each
  rm -rf "$new"; mkdir -p "$new/opt/images"; empty_tree
  for each in etcd etcdctl etcdutl; do add_program "$TREE" "$1/$each" "/usr/local/bin/$each"; done
  image "$(cat "$KIT/opt/images/etcd-repository"):$2-0" "$TREE" "$new/opt/images/etcd.tar"
  echo "$2" >"$new/opt/images/etcd-version"
  rm -rf "$TREE"; mv "$new" "$ETCD"
}

build() {
  local version
  KUBERNETES=${4:-1.34}; CACHE=$1/layers-$GENERATION; TREE=$CACHE/tree
  version=$("$2/etcd" --version | sed -n 's/^etcd Version: //p')
  DEBIAN=$CACHE/debian; KIT=$CACHE/kubernetes-$KUBERNETES; ETCD=$CACHE/etcd-$version
  RUNTIME=$CACHE/containerd-$("$3/containerd" --version | grep -oE '[0-9]+(\.[0-9]+){2}' | head -n 1)
  mkdir -p "$CACHE"; exec 9>"$CACHE/lock"; flock 9
  [ -d "$DEBIAN" ] || { say "building the Debian tree (once, a few minutes)"; build_debian; }
  [ -d "$KIT" ] || { say "building the Kubernetes $KUBERNETES images (once, a few minutes)"; build_kubernetes "${5:-}"; }
  [ -d "$RUNTIME" ] || build_runtime "$3"
  [ -d "$ETCD" ] || build_etcd "$2" "$version"
  echo "$ETCD:$KIT:$RUNTIME:$DEBIAN"
}

case ${1:-} in
  build | image) "$@" ;;
  *) usage ;;
esac
