#!/bin/sh
# A probe for `etcd-kloset drill` that serves the restored data with a temporary kube-apiserver on 127.0.0.1.
# It writes a kubeconfig once the server is ready, and ends when that file is deleted.
#
#   sh kube-apiserver.sh /PATH/OF/NEW/KUBECONFIG [further flags of kube-apiserver]
set -eu
umask 077
kubeconfig=$1 port=${PORT:-16443} token=$(openssl rand -hex 32)
shift
[ ! -e "$kubeconfig" ] || { echo "$kubeconfig exists already" >&2; exit 1; }

# A probe runs in the drill's private folder, which is removed afterwards.
openssl genrsa -out service-accounts.key 2048
echo "$token,reader,reader,system:masters" >tokens.csv
# The restored webhook configurations name the endpoints of the real cluster.
kube-apiserver --etcd-servers="$DRILL_ENDPOINT" --etcd-compaction-interval=0 --cert-dir=. \
  --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port="$port" --endpoint-reconciler-type=none \
  --token-auth-file=tokens.csv --anonymous-auth=false --authorization-mode=RBAC \
  --service-account-key-file=service-accounts.key --service-account-signing-key-file=service-accounts.key \
  --service-account-issuer=https://kubernetes.default.svc --service-cluster-ip-range=10.96.0.0/12 \
  --disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook "$@" &
server=$!

cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: past
contexts: [{ name: past, context: { cluster: past, user: past } }]
clusters: [{ name: past, cluster: { server: 'https://127.0.0.1:$port', certificate-authority: '$PWD/apiserver.crt' } }]
users: [{ name: past, user: { token: '$token' } }]
END
until kubectl --kubeconfig kubeconfig get namespaces >/dev/null 2>&1; do kill -0 "$server"; sleep 1; done

trap 'rm -f "$kubeconfig"' EXIT
trap 'exit 1' TERM
mv kubeconfig "$kubeconfig"
while [ -e "$kubeconfig" ]; do kill -0 "$server"; sleep 1; done
