/** Test support: real servers (etcd, Redis, S3, SFTP, Azurite), fault injection, and Kubernetes-like data. */

export { READER, ROOT } from './etcd/authentication.ts';
export { AzuriteServer } from './azure/azurite-server.ts';
export { type CertificateFiles, type Certificates, makeCertificates } from './etcd/certificates.ts';
export {
  type Bytes,
  EtcdClient,
  isEtcdUnavailable,
  type EtcdClientOptions,
  type HashKV,
  type KeyValue,
  type WriteOperation,
} from './etcd/etcd-client.ts';
export { EtcdCluster, type EtcdClusterOptions } from './etcd/etcd-cluster.ts';
export { EtcdMember, withoutEtcdVariables } from './etcd/etcd-member.ts';
export { RestoredEtcd } from './etcd/restored-etcd.ts';
export {
  ACCESS_DENIED,
  type HttpRequestInfo,
  type HttpFault,
  HttpFaults,
  type HttpPlan,
  INTERNAL_ERROR,
  SLOW_DOWN,
  STORAGE_FULL,
} from './faults/http-faults.ts';
export { ForwardProxy } from './faults/forward-proxy.ts';
export { Tinyproxy } from './faults/tinyproxy.ts';
export { TcpProxy } from './faults/tcp-proxy.ts';
export { reserveFreePorts } from './free-ports.ts';
export { runWithMemoryLimit } from './run-with-memory-limit.ts';
export { temporaryFolder } from './temporary-folder.ts';
export { type Reaper, startReaper } from './reaper.ts';
export { RedisSentinels } from './redis/redis-sentinels.ts';
export { RedisServer, type RedisServerOptions } from './redis/redis-server.ts';
export { CephServer } from './s3/ceph-server.ts';
export { RcloneServer } from './s3/rclone-server.ts';
export { SeaweedfsServer } from './s3/seaweedfs-server.ts';
export {
  buildPolicyAllowingAllExcept,
  encryptForAdminApi,
  MinioServer,
  S3_PERMISSIONS,
} from './s3/minio-server.ts';
export { type S3Keys, S3Server } from './s3/s3-server.ts';
export { MotoServer } from './s3/moto-server.ts';
export { ServerProcess } from './server-process.ts';
export { VersityServer } from './s3/versity-server.ts';
export { SshServer } from './ssh/ssh-server.ts';
export { CommandFailedError, run, type RunResult } from './run.ts';
export { resolveTestProgram } from './test-programs.ts';
export { ensureSharedFixtureFolder } from './shared-fixture.ts';
export { DISK_TMPDIR } from './disk-tmpdir.ts';
export { mountSmallDisk, type SmallDisk } from './small-disk.ts';
export { buildIntoCacheIfMissing, getToolCacheFolder } from './tools/cache-folder.ts';
export { extendedCases, isExtendedRun } from './extended-run.ts';
export { describeWith } from './tools/describe-with.ts';
export { needs, type Prerequisite } from './tools/needs.ts';
export { provideTool } from './tools/provide-tool.ts';
export {
  ETCD_VERSIONS,
  type EtcdTools,
  type EtcdVersion,
  requireAge,
  requireAnyEtcd,
  requireAzurite,
  requireCeph,
  requireChromium,
  requireEtcd,
  requireKubeApiserver,
  requireKubeControllerManager,
  requireRedis,
  requireMinio,
  requireMoto,
  requireRclone,
  requireRestic,
  requireSeaweedfs,
  requireSshd,
  requireStoreFormatPython,
  requireSchemathesis,
  requireTinyproxy,
  requireVersitygw,
  testedEtcdVersions,
} from './tools/require-tools.ts';
export { ToolUnavailableError } from './tools/tool-unavailable.ts';
export { simulateHourOfKubeActivity, type ChurnReport } from './kube/churn-kube.ts';
export { fillEtcdWithKubeObjects } from './kube/fill-kube.ts';
export { type KubeState } from './kube/kube-state.ts';
export { CHART, helmTemplate, HELM_METADATA, replaceHelmReleaseNames } from './kube/helm-template.ts';
export { KubeApiserver, type KubeApiserverOptions } from './kube/kube-apiserver.ts';
export { type ApiObject, KubeClient } from './kube/kube-client.ts';
export { type CommandResult, tryRunCliInProcess } from './run-in-process.ts';
export { unpackDebianPackages } from './tools/debian-packages.ts';
export { CLIENT, IdentityProvider, type ProviderProfile } from './identity-provider.ts';
