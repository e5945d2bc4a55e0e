/* Installs backups and monitoring on the hosts of one cluster. */

export { createSetupOperations } from './host-operations.ts';
export { readHostSettings } from './host-settings.ts';
export type { StoreSurvey } from './session.ts';
export { runSetup } from './setup.ts';
export { deriveSetupKeys, type SetupKeys } from './setup-keys.ts';
export { readRoster, type Roster } from './unit-tasks/roster.ts';
export { UNIT_TASKS } from './unit-tasks/run-unit.ts';
export type { MaintenanceOptions, StoreAccess, UnitContext } from './unit-tasks/unit-context.ts';
