#!/bin/sh
# Replaces the data of an etcd StatefulSet with a snapshot. It needs kubectl, jq, etcdutl and etcd-kloset.
# Pause the operator first, as docs/services/hosted-control-planes.md describes, and export these variables:
#
#   SNAPSHOT   the id of the snapshot
#   NAMESPACE  the namespace of the StatefulSet
#   SET        its name
#   COUNT      the number of members
#   FOLDER     etcd's data directory within each volume, in which $POD stands for the pod's name
#   SCHEME     the scheme of the peer URLs (default: https)
#   IMAGE      an image with a shell and tar for the helper pods (default: busybox)
#   LOST       the pods whose volumes are lost, and whose claims are replaced (default: none)
set -eu

k() { kubectl --namespace "$NAMESPACE" "$@"; }
fail() { echo "$1" >&2; exit 1; }
pods() { seq -f "$SET-%g" 0 $((COUNT - 1)); }
STATE=$(k get statefulset "$SET" --output json)
spec() { printf '%s' "$STATE" | jq --raw-output --arg image "${IMAGE:-busybox}" '.spec | .template.spec as $pod
  | ($pod.containers | map(select(.name == "etcd"))[0] // .[0]) as $etcd | '"$1"; }
helper() { spec '{ apiVersion: "v1", kind: "Pod",
  metadata: { name: "'"$1"'", labels: { "etcd-kloset.io/restores": "'"$SET"'" },
    annotations: (if $pod.securityContext == {} then { "openshift.io/required-scc": "restricted-v2" } else {} end) },
  spec: ($pod | { securityContext, tolerations, nodeSelector, imagePullSecrets, serviceAccountName,
    automountServiceAccountToken: false, terminationGracePeriodSeconds: 1, volumes: [{ name: "data", '"$2"' }],
    containers: [{ name: "helper", image: $image, command: ["sleep", "86400"], securityContext: $etcd.securityContext,
      volumeMounts: [{ name: "data", mountPath: "/volume" }] }] }) }'; }
helpers() { for POD in $(pods); do helper "$POD-volume" "persistentVolumeClaim: { claimName: \"$CLAIM-$POD\" }"; done; }
in_volume() { eval "DATA=/volume/$FOLDER"; k exec --stdin "$POD-volume" -- sh -ec "mkdir -p $DATA; cd $DATA; $1"; }
delete_helpers() { k delete pods --selector "etcd-kloset.io/restores=$SET"; }
restart() { k scale statefulset "$SET" --replicas="$REPLICAS" # OrderedReady would create no pod after a broken one.
  [ "$REPLICAS" = 0 ] || for POD in $(pods); do printf '%s' "$STATE" | jq --arg pod "$POD" --arg claim "$CLAIM" '
    select(.spec.podManagementPolicy != "Parallel" and .status.updateRevision) as $set | .spec.template + { apiVersion: "v1", kind: "Pod" }
    | .metadata.name = $pod | .metadata.labels["controller-revision-hash"] = $set.status.updateRevision
    | .spec += { hostname: $pod, subdomain: $set.spec.serviceName }
    | .spec.volumes += [{ name: $claim, persistentVolumeClaim: { claimName: "\($claim)-\($pod)" } }]' | k create --filename - 2>/dev/null || true; done; }

# Validate everything while etcd still runs.
TOKEN=restored-$(date +%s) REPLICAS=$(spec .replicas) SERVICE=$(spec .serviceName)
CLAIM=$(spec '[.volumeClaimTemplates[]?.metadata.name | select(IN($etcd.volumeMounts[]?.name))] | select(length == 1)[0]')
[ -n "$FOLDER" ] && [ "$SNAPSHOT" != latest ] || fail 'Set FOLDER, and set SNAPSHOT to an id.'
[ -n "$CLAIM" ] || fail 'etcd must mount exactly one volume claim template.'
[ "$REPLICAS" = "$COUNT" ] || [ "$REPLICAS" = 0 ] || fail "COUNT is $COUNT, but $SET has $REPLICAS replicas."
[ "$(spec .persistentVolumeClaimRetentionPolicy.whenScaled)" != Delete ] || fail 'Set whenScaled to Retain, or stopping etcd deletes its volumes.'
[ "$(spec '$etcd.lifecycle.preStop.exec')" = null ] || fail 'Remove the preStop hook: it may remove the members from the cluster.'
for POD in $(pods); do k get persistentvolumeclaim "$CLAIM-$POD" --output name; done
k scale statefulset "$SET" --replicas=0 --dry-run=server
helpers | k create --filename - --dry-run=server
mkdir -m 700 "$TOKEN"
trap 'rm -rf "$TOKEN"; delete_helpers || true; [ -z "${STOPPED:-}" ] || restart' EXIT
trap 'exit 1' HUP INT TERM
helper "$SET-trial" 'emptyDir: {}' | k create --filename - # A dry run does not test the image.
k wait --for=condition=Ready "pod/$SET-trial" --timeout=5m
k exec "$SET-trial" -- sh -ec 'cd /volume; touch file; tar -czf file.tgz file'
delete_helpers
MEMBERS=$(pods | sed "s|.*|&=${SCHEME:-https}://&.$SERVICE.$NAMESPACE.svc:2380|" | paste -sd, -)
SHARED= # The first restore chooses the cluster token, which also decides the leases that all members end.
for POD in $(pods); do
  RESULT=$(etcd-kloset restore "$SNAPSHOT" --quiet --json --data-dir "$TOKEN/$POD" --name "$POD" --initial-cluster "$MEMBERS" $SHARED)
  SHARED=$(printf '%s' "$RESULT" | jq --raw-output '"--initial-cluster-token \(.initialClusterToken) --bump-revision \(.bumpRevision)"')
  tar -czf "$TOKEN/$POD.tgz" -C "$TOKEN/$POD/member" snap wal
done

# Stop etcd, and copy the restored data next to the old data.
STOPPED=yes; k scale statefulset "$SET" --replicas=0
k wait "--for=jsonpath={.status.observedGeneration}=$(k get statefulset "$SET" --output 'jsonpath={.metadata.generation}')" "statefulset/$SET"
k delete pods $(pods) --ignore-not-found --timeout="$(spec '$pod.terminationGracePeriodSeconds + 30')s" ||
  k delete pods $(pods) --ignore-not-found --force # These members hang, or their node is lost.
for POD in ${LOST:-}; do
  k delete persistentvolumeclaim "$CLAIM-$POD"
  spec '.volumeClaimTemplates[] | select(.metadata.name == "'"$CLAIM"'") | .metadata.name += "-'"$POD"'"' | k create --filename -
done
helpers | k create --filename -
for POD in $(pods); do
  k wait --for=condition=Ready "pod/$POD-volume" --timeout=5m
  in_volume "if [ ! -d member ] && find /volume -path '*/member/snap/db' | grep .; then echo 'FOLDER is wrong.' >&2; exit 1; fi
    mkdir $TOKEN; tar -xzof - -C $TOKEN && test -s $TOKEN/snap/db || { rm -rf $TOKEN; exit 1; }; chmod -R g=u $TOKEN
    [ \$(id -u) != 0 ] || chown -R \$(stat -c %u:%g \$(ls -d member 2>/dev/null || echo .)) $TOKEN" <"$TOKEN/$POD.tgz"
done
[ "$(k get statefulset "$SET" --output 'jsonpath={.spec.replicas}')" = 0 ] || fail 'Pause the operator: it started etcd again.'

# Switch to the restored data. After a failure here, etcd stays stopped.
REPLICAS=0
for POD in $(pods); do in_volume "[ ! -e member ] || mv member before-$TOKEN; mv $TOKEN member; sync" </dev/null; done
delete_helpers
STOPPED=; k scale statefulset "$SET" --replicas="$COUNT"
k wait "--for=jsonpath={.status.readyReplicas}=$COUNT" "statefulset/$SET" --timeout=10m
