#!/bin/sh
# Creates the store and all keys, unless they exist. After an interruption, run it again to continue.
#
#   STORE    the folder or URL of the new store
#   OWNER    the folder for the user's secrets: identity.txt (the owner key) and api-key.txt
#   KEYS     the folder for the services that back up: writer.key and signing.key.pub
#   ACCESS   the folder for api-key.hash
#   SIGNING  the folder for signing.key, which only the API gets
#   KEEPER   the folder for the maintenance worker: keeper.key and signing.key.pub
set -eu
umask 077

if [ ! -e "$OWNER/identity.txt" ]; then
  # The key gets its final name only when its store exists, so that the next run repeats a failed attempt.
  NEW=$OWNER/new-identity.txt
  if [ ! -e "$NEW.pub" ]; then
    rm -f "$NEW"
    etcd-kloset keys generate --output "$NEW" > /dev/null
  fi
  # An interrupted run may have created the store already.
  etcd-kloset init "$STORE" --recipient "$(cat "$NEW.pub")" ||
    etcd-kloset snapshots --store "$STORE" --key-file "$NEW" --retry-timeout 5s > /dev/null 2>&1
  mv "$NEW" "$OWNER/identity.txt"
  rm "$NEW.pub"
fi
if [ ! -e "$KEYS/writer.key" ]; then
  etcd-kloset keys writer --store "$STORE" --key-file "$OWNER/identity.txt" --output "$KEYS/writer.key"
fi
if [ -n "${SIGNING:-}" ] && [ ! -e "$KEYS/signing.key.pub" ]; then
  if [ ! -e "$SIGNING/signing.key.pub" ]; then
    rm -f "$SIGNING/signing.key"
    etcd-kloset services signing-key --output "$SIGNING/signing.key"
  fi
  # Sign clusters that were registered before there was a key. The public key comes last, because it makes signatures mandatory.
  etcd-kloset services sign --store "$STORE" --key-file "$KEYS/writer.key" \
    --signing-key-file "$SIGNING/signing.key" --yes
  cp "$SIGNING/signing.key.pub" "$KEYS/.signing.key.pub"
  mv "$KEYS/.signing.key.pub" "$KEYS/signing.key.pub"
fi
if [ -n "${KEEPER:-}" ]; then
  if [ ! -e "$KEEPER/keeper.key" ]; then
    etcd-kloset keys maintenance --store "$STORE" --key-file "$OWNER/identity.txt" --output "$KEEPER/keeper.key"
  fi
  if [ -e "$KEYS/signing.key.pub" ]; then
    cp "$KEYS/signing.key.pub" "$KEEPER/signing.key.pub"
  fi
fi
if [ ! -e "$ACCESS/api-key.hash" ]; then
  etcd-kloset services api-key --name admin --role admin --json > "$OWNER/api-key.json"
  # The hash is written last and atomically, so it never exists without its key.
  node -e '
    const { readFileSync, renameSync, writeFileSync } = require("node:fs");
    const [owner, access] = process.argv.slice(1);
    const { key, hash } = JSON.parse(readFileSync(`${owner}/api-key.json`, "utf8"));
    writeFileSync(`${owner}/api-key.txt`, `${key}\n`);
    writeFileSync(`${access}/.api-key.hash`, `${hash}\n`);
    renameSync(`${access}/.api-key.hash`, `${access}/api-key.hash`);
  ' "$OWNER" "$ACCESS"
  rm "$OWNER/api-key.json"
fi
