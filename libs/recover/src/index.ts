/* Recovers control-plane hosts from a backup. The SSH transport and the host functions also work without the engine. */

export { recover } from './engine/recover.ts';
export type { OwnerStore, RecoverOptions, RecoverReport, RecoverRequest } from './engine/session.ts';
export { RecoverError } from './errors.ts';
export type { HostContext } from './host-context.ts';
export { isConnectionSettingsError } from './host/check-member.ts';
export { findRestoreToolOnHost } from './host/choose-tools.ts';
export { disarmRestoredAlarms } from './host/disarm-restored-alarms.ts';
export { compareMembers } from './host/etcd-check.ts';
export { createHostOperations } from './host/host-operations.ts';
export { withSshHosts } from './ssh/connect-to-hosts.ts';
export { serveAgent } from './ssh/serve-agent.ts';
export { WaitNotices } from './wait-notices.ts';
