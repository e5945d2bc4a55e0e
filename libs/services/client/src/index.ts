/**
 * The public API of this package: typed API calls and the event stream. Other teams depend on these exports.
 * See README.md.
 */

export {
  ApiProblem,
  type Problem,
  type Answered,
  bodyOf,
  itemsOf,
  type ClientOptions,
  createClient,
  type KlosetClient,
} from './client.ts';
export { type CloudEvent, events, type EventsOptions, type ReceivedEvent } from './events.ts';
export type { components, paths } from './api-types.ts';
export { BackupFailed, waitForBackup, type WaitOptions } from './wait-for-backup.ts';
export { backUp, type BackUpOptions } from './back-up.ts';
