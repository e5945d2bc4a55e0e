/* Recovers control-plane hosts from a backup. The SSH transport and the host functions also work without the engine. */

export { type Check, formatChecks, hasFailed } from './check-result.ts';
export { recover } from './engine/recover.ts';
export type { OwnerStore } from './engine/session.ts';
export type { ConnectionBuilder, HostContext } from './host-context.ts';
export { INSTALLED_PROGRAM_FOLDERS, PROGRAM_BYTES, RESERVED_BYTES } from './host-folders.ts';
export { findRestoreToolOnHost } from './host/choose-tools.ts';
export { disarmRestoredAlarms } from './host/disarm-restored-alarms.ts';
export { checkVotersHealthAndHashes } from './host/etcd-check.ts';
export { describeOperator } from './host/host-lock.ts';
export { createHostOperations } from './host/host-operations.ts';
export { inspectHost } from './host/inspect-host.ts';
export {
  buildHostConnection,
  isConnectionSettingsError,
  readConfiguredVariables,
} from './host/member-connection.ts';
export { isMemberOfCluster } from './host/probe-member.ts';
export { isSameMember } from './host/members.ts';
export { type ProgramResult, runOnHost } from './host/run-on-host.ts';
export { serveSandbox } from './host/rehearsal/sandbox.ts';
export { runOnAll } from './run-on-all.ts';
export { unreachableError, withSshHosts } from './ssh/connect-to-hosts.ts';
export { removeUploadedPrograms } from './ssh/install-program.ts';
export { listOwnProgramFiles } from './ssh/program-archive.ts';
export { serveAgent } from './ssh/serve-agent.ts';
export { WaitNotices } from './wait-notices.ts';
