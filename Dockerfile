# `docker build --tag etcd-kloset .` builds one image for everything. Its first argument selects what it runs:
#
#   api, snapshot-worker, chunk-worker, storage-writer, store-keeper, drill-worker, follower, controller   that service
#   all-in-one                                                                                             the API and all workers
#   installer                                                                                              the jobs of the Helm chart
#   anything else                                                                                          the CLI
#
# Each service and the CLI also have a target of their own, such as `--target api` and `--target cli`.
#
# A tag can be moved. For production, pin the base image by its digest:
#   docker build --build-arg NODE_IMAGE=node:26.15.1-trixie-slim@sha256:… .
ARG NODE_IMAGE=node:26.15.1-trixie-slim
# Provides the default etcd and etcdutl for drills and restores.
ARG ETCD_IMAGE=quay.io/coreos/etcd:v3.6.4
# A snapshot of another release gets that release's programs, such as etcdutl-3.7. The server of 3.4 is left out, because it
# does not support arm64. The default etcd drills its snapshots.
ARG ETCD_3_4_IMAGE=quay.io/coreos/etcd:v3.4.37
# Unlike later releases, 3.4 has a separate tag for each architecture.
ARG ETCD_3_4_ARM64_IMAGE=quay.io/coreos/etcd:v3.4.37-arm64
ARG ETCD_3_5_IMAGE=quay.io/coreos/etcd:v3.5.21
ARG ETCD_3_7_IMAGE=quay.io/coreos/etcd:v3.7.3

# Only the manifests are copied here, so the installed packages stay cached until the lock file changes. No package needs an
# install script, because native code comes prebuilt.
FROM ${NODE_IMAGE} AS packages
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
COPY apps/api/package.json apps/api/
COPY apps/chunk-worker/package.json apps/chunk-worker/
COPY apps/cli/package.json apps/cli/
COPY apps/console/package.json apps/console/
COPY apps/controller/package.json apps/controller/
COPY apps/drill-worker/package.json apps/drill-worker/
COPY apps/embedded/package.json apps/embedded/
COPY apps/follower/package.json apps/follower/
COPY apps/installer/package.json apps/installer/
COPY apps/snapshot-worker/package.json apps/snapshot-worker/
COPY apps/storage-writer/package.json apps/storage-writer/
COPY apps/store-keeper/package.json apps/store-keeper/
COPY libs/engine/backup/package.json libs/engine/backup/
COPY libs/database/bbolt/package.json libs/database/bbolt/
COPY libs/engine/catalog/package.json libs/engine/catalog/
COPY libs/engine/change-log/package.json libs/engine/change-log/
COPY libs/services/client/package.json libs/services/client/
COPY libs/engine/drill/package.json libs/engine/drill/
COPY libs/base/errors/package.json libs/base/errors/
COPY libs/database/etcd/package.json libs/database/etcd/
COPY libs/database/hosts/package.json libs/database/hosts/
COPY libs/base/http/package.json libs/base/http/
COPY libs/engine/inspect/package.json libs/engine/inspect/
COPY libs/engine/revert/package.json libs/engine/revert/
COPY libs/services/jobs/package.json libs/services/jobs/
COPY libs/store/kloset/package.json libs/store/kloset/
COPY libs/database/kubernetes/package.json libs/database/kubernetes/
COPY libs/database/mvcc/package.json libs/database/mvcc/
COPY libs/protection/audit/package.json libs/protection/audit/
COPY libs/protection/health/package.json libs/protection/health/
COPY libs/protection/notify/package.json libs/protection/notify/
COPY libs/protection/tasks/package.json libs/protection/tasks/
COPY libs/services/platform/package.json libs/services/platform/
COPY libs/control-plane/recover/package.json libs/control-plane/recover/
COPY libs/engine/replication/package.json libs/engine/replication/
COPY libs/engine/restore/package.json libs/engine/restore/
COPY libs/engine/restore-plan/package.json libs/engine/restore-plan/
COPY libs/engine/retention/package.json libs/engine/retention/
COPY libs/control-plane/setup/package.json libs/control-plane/setup/
COPY libs/engine/snapshot-io/package.json libs/engine/snapshot-io/
COPY libs/store/storage/package.json libs/store/storage/
COPY libs/base/testing/package.json libs/base/testing/
COPY libs/base/timing/package.json libs/base/timing/
COPY test/package.json test/

FROM packages AS build
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN npm run build

# The packages that the programs load at run time. This removes what is never loaded: TypeScript sources, source maps, the
# compiler, native code for the Bare runtime, the browser part and the Arrow parser of the Azure client, and the code of
# bundled packages (tools/build-services.ts), whose licences stay.
FROM packages AS modules
RUN npm ci --omit=dev --ignore-scripts --no-audit --no-fund \
      --workspace=apps/api --workspace=apps/snapshot-worker --workspace=apps/chunk-worker \
      --workspace=apps/storage-writer --workspace=apps/store-keeper --workspace=apps/drill-worker --workspace=apps/follower \
      --workspace=apps/controller --workspace=apps/embedded --workspace=apps/installer --workspace=apps/cli \
 && find . -path '*/node_modules/.bin' -prune -exec rm -rf {} + \
 && rm -rf node_modules/.package-lock.json node_modules/@etcd-kloset node_modules/node-linux-* \
      node_modules/typescript node_modules/@types node_modules/@azure/msal-browser node_modules/apache-arrow node_modules/flatbuffers \
 && find . -path '*/node_modules/*' -type f \( -name '*.ts' -o -name '*.mts' -o -name '*.cts' -o -name '*.map' -o -name '*.bare' \) -delete \
 && find node_modules/@nestjs node_modules/@kubernetes node_modules/@opentelemetry node_modules/rxjs node_modules/zod \
      -type f -name '*js' -delete

# Assembles /opt/etcd-kloset. The programs keep their paths, because Node resolves packages relative to them.
FROM packages AS tree
COPY --from=modules /src/node_modules out/node_modules/
COPY --from=modules /src/apps out/apps/
COPY --from=build /src/apps/api/dist out/apps/api/dist/
COPY --from=build /src/apps/snapshot-worker/dist out/apps/snapshot-worker/dist/
COPY --from=build /src/apps/chunk-worker/dist out/apps/chunk-worker/dist/
COPY --from=build /src/apps/storage-writer/dist out/apps/storage-writer/dist/
COPY --from=build /src/apps/store-keeper/dist out/apps/store-keeper/dist/
COPY --from=build /src/apps/drill-worker/dist out/apps/drill-worker/dist/
COPY --from=build /src/apps/follower/dist out/apps/follower/dist/
COPY --from=build /src/apps/controller/dist out/apps/controller/dist/
COPY --from=build /src/apps/embedded/dist out/apps/embedded/dist/
COPY --from=build /src/apps/installer/dist out/apps/installer/dist/
COPY --from=build /src/apps/cli/dist out/apps/cli/dist/
COPY apps/cli/bin out/apps/cli/bin/
COPY docker/entrypoint.sh docker/healthcheck.mjs LICENSE out/
# The services share most of their files, which hard links store only once.
RUN find out -name '*.js.map' -path '*/dist/*' -delete \
 && hardlink --ignore-time --quiet out/apps

FROM ${NODE_IMAGE} AS runtime
LABEL org.opencontainers.image.title="etcd-kloset" \
      org.opencontainers.image.description="Encrypted, deduplicated and verified backups of etcd" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="0.8.0"
# Package managers are removed, because a running container never needs them. The folders belong to the runtime user, so that
# new volumes mounted on them do too. Without /etc/ssl/certs, Node prints an error when it loads the system's CAs.
RUN rm -rf /usr/local/lib/node_modules /usr/local/bin/npm /usr/local/bin/npx /usr/local/bin/corepack \
      /usr/local/bin/yarn /usr/local/bin/yarnpkg /opt/yarn-* \
 && install -d /etc/etcd-kloset/secrets/clusters /etc/ssl/certs \
 && install -d -o 65532 -g 65532 -m 0700 /var/spool/etcd-kloset /var/cache/etcd-kloset /var/lib/etcd-kloset \
      /etc/etcd-kloset/keys /etc/etcd-kloset/keeper /etc/etcd-kloset/access /etc/etcd-kloset/owner /etc/etcd-kloset/signing /etc/etcd-kloset/stores \
 && ln -s /opt/etcd-kloset/apps/cli/bin/etcd-kloset.js /usr/local/bin/etcd-kloset
COPY --from=tree /src/out /opt/etcd-kloset
WORKDIR /opt/etcd-kloset
# The programs write only to the spool folder, the cache folder and /tmp, so the root file system can be read-only.
ENV NODE_ENV=production \
    ETCD_KLOSET_CONFIG=/etc/etcd-kloset/etcd-kloset.yaml
USER 65532:65532
STOPSIGNAL SIGTERM

FROM runtime AS service
EXPOSE 9464
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s --retries=3 CMD ["node", "/opt/etcd-kloset/healthcheck.mjs"]

FROM service AS api
EXPOSE 8080
ENTRYPOINT ["node", "apps/api/dist/main.js"]

FROM service AS snapshot-worker
ENTRYPOINT ["node", "apps/snapshot-worker/dist/main.js"]

FROM service AS chunk-worker
ENTRYPOINT ["node", "apps/chunk-worker/dist/main.js"]

FROM service AS storage-writer
ENTRYPOINT ["node", "apps/storage-writer/dist/main.js"]

FROM service AS store-keeper
ENTRYPOINT ["node", "apps/store-keeper/dist/main.js"]

FROM service AS follower
ENTRYPOINT ["node", "apps/follower/dist/main.js"]

FROM ${ETCD_IMAGE} AS etcd
FROM ${ETCD_3_4_IMAGE} AS etcd-3.4-amd64
FROM ${ETCD_3_4_ARM64_IMAGE} AS etcd-3.4-arm64
FROM etcd-3.4-${TARGETARCH:-amd64} AS etcd-3.4
FROM ${ETCD_3_5_IMAGE} AS etcd-3.5
FROM ${ETCD_3_7_IMAGE} AS etcd-3.7

FROM service AS drill-worker
COPY --from=etcd /usr/local/bin/etcd /usr/local/bin/etcdutl /usr/local/bin/
COPY --from=etcd-3.4 /usr/local/bin/etcdctl /usr/local/bin/etcdctl-3.4
COPY --from=etcd-3.5 /usr/local/bin/etcd /usr/local/bin/etcd-3.5
COPY --from=etcd-3.5 /usr/local/bin/etcdutl /usr/local/bin/etcdutl-3.5
COPY --from=etcd-3.7 /usr/local/bin/etcd /usr/local/bin/etcd-3.7
COPY --from=etcd-3.7 /usr/local/bin/etcdutl /usr/local/bin/etcdutl-3.7
ENTRYPOINT ["node", "apps/drill-worker/dist/main.js"]

FROM service AS controller
ENTRYPOINT ["node", "apps/controller/dist/main.js"]

FROM runtime AS cli
ENV ETCD_KLOSET_SPOOL_DIR=/var/spool/etcd-kloset \
    ETCD_KLOSET_CACHE_DIR=/var/cache/etcd-kloset
ENTRYPOINT ["etcd-kloset"]
CMD ["--help"]

# The last stage is the default target. It has no HEALTHCHECK, because the CLI has no health endpoint.
FROM runtime AS all
COPY --from=etcd /usr/local/bin/etcd /usr/local/bin/etcdutl /usr/local/bin/
COPY --from=etcd-3.4 /usr/local/bin/etcdctl /usr/local/bin/etcdctl-3.4
COPY --from=etcd-3.5 /usr/local/bin/etcd /usr/local/bin/etcd-3.5
COPY --from=etcd-3.5 /usr/local/bin/etcdutl /usr/local/bin/etcdutl-3.5
COPY --from=etcd-3.7 /usr/local/bin/etcd /usr/local/bin/etcd-3.7
COPY --from=etcd-3.7 /usr/local/bin/etcdutl /usr/local/bin/etcdutl-3.7
EXPOSE 8080 9464
ENTRYPOINT ["/opt/etcd-kloset/entrypoint.sh"]
CMD ["--help"]
