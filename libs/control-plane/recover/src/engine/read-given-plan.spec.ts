import { type Journal } from '../host/journal.ts';
import { serializePlan, type RecoveryPlan } from '../recovery-plan.ts';
import { requirePlanNotYetUsed } from './read-given-plan.ts';

const plan: RecoveryPlan = {
  store: 's',
  cluster: 'c',
  snapshot: '1',
  revision: 1,
  isEarlier: false,
  bumpRevision: 0,
  token: 't',
  madeAt: 'x',
  madeOn: 'a',
  members: new Map([['a', ['http://a:2380']]]),
};
const last = (state: Journal['state'], done: readonly string[], token = 't'): Journal =>
  ({ state, done, plan: serializePlan({ ...plan, token }) }) as unknown as Journal;

it.each([
  ['a host that was never recovered', undefined],
  ['a host that undid a different recovery', last('undone', ['start'], 'other')],
  ['a host that undid this recovery before etcd had started', last('undone', ['stop'])],
])('recover accepts a plan on %s', (_, journal) => {
  expect(() => requirePlanNotYetUsed(plan, journal)).not.toThrow();
});

it.each([
  ['was already recovered with this plan', last('done', ['start'])],
  ['cannot use the plan again', last('undone', ['start'])],
])('recover rejects a plan if the host %s', (message, journal) => {
  expect(() => requirePlanNotYetUsed(plan, journal)).toThrow(message);
});
