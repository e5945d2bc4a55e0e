export { Channel } from './channel.ts';
export { type ChannelSettings, receivesCloudEvents } from './channel-settings.ts';
export { isReportedAsProblem, truncate } from './message.ts';
export { buildDedupKey } from './payloads.ts';
export { countUndelivered, Notifier, type Round } from './notifier.ts';
export { type NotifierState, type NotifierStateStore } from './state.ts';
export { type IncidentRecorder } from './incident-recorders.ts';
