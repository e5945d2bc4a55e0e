export { Channel } from './channel.ts';
export { type ChannelSettings } from './channel-settings.ts';
export { listCurrentIncidents } from './compare-incidents.ts';
export { isReportedAsProblem } from './message.ts';
export { buildDedupKey } from './payloads.ts';
export { countUndelivered, Notifier, type NotifierOptions, type Round } from './notifier.ts';
export {
  type ChannelState,
  type NotifierState,
  type NotifierStateStore,
  type NotifiedIncident,
} from './state.ts';
