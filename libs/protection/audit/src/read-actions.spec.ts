import { describeIncident } from './read-actions.ts';

it.each([
  ['deletion/2026-03-01T10:15/52/1#4', 'the mass deletion of 2026-03-01 10:15Z'],
  ['key-loss/20260301t101530123z-bf96e75a', 'the loss of keys in the snapshot of 2026-03-01 10:15Z'],
  ['later-kind/20260301t101530123z-bf96e75a', 'later-kind/20260301t101530123z-bf96e75a'],
  ['follower/', 'follower/'],
])('the audit trail names the incident %s', (id, name) => {
  expect(describeIncident(id)).toBe(name);
});
