/* Installs backups and monitoring on the hosts of one cluster. */

export { createSetupOperations } from './host-operations.ts';
export { type HostChannel, type HostSettings, readHostSettings, toChannelSettings } from './host-settings.ts';
export type { StoreSurvey } from './session.ts';
export { runSetup } from './setup.ts';
export { probeStorePermissions } from './probe-permissions.ts';
export { deriveSetupKeys, type SetupKeys } from './setup-keys.ts';
