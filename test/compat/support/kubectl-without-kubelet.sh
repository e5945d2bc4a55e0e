#!/bin/sh
# Wraps `kubectl --namespace NAME …` for a kube-apiserver that has no kubelet. Pods count as ready at once, and `exec` runs on
# this machine, with the folder $VOLUMES/POD in place of /volume. All other calls go to $KUBECTL.
# Each call is logged to $VOLUMES/calls, and fails if it matches the pattern $FAIL.
echo "$*" >>"$VOLUMES/calls"
case "$*" in
  ${FAIL:-}) echo 'injected failure' >&2; exit 1 ;;
  *' wait --for=condition=Ready '* | *' wait --for=jsonpath='*) exit 0 ;;
esac
[ "$3" = exec ] || exec "$KUBECTL" "$@"
NAMESPACE=$2
shift 3
[ "$1" != --stdin ] || shift
"$KUBECTL" --namespace "$NAMESPACE" get pod "$1" >/dev/null || exit 1
mkdir -p "$VOLUMES/$1"
exec "$3" "$4" "$(printf '%s' "$5" | sed "s|/volume|$VOLUMES/$1|g")"
