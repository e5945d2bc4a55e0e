import { type ClusterView } from '../api/kloset-api.ts';
import { matchesRegisteredDefinition } from './is-registered.ts';

const DECLARED = {
  store: 'main',
  endpoints: ['https://etcd.shop.svc:2379'],
  schedule: { cron: '17 3 * * *' },
};

/** The definition with the defaults of release 0.7, whose API or controller runs beside this one during an upgrade. */
const REGISTERED = {
  ...DECLARED,
  onlyEndpoints: false,
  schedule: { ...DECLARED.schedule, timeZone: 'UTC', jitterSeconds: 0, paused: false },
  labels: {},
  proof: 'all',
  requireProof: false,
} as ClusterView;

describe('a cluster that the previous release has registered', () => {
  it('is not registered again for the same declaration', () => {
    expect(matchesRegisteredDefinition(REGISTERED, DECLARED)).toBe(true);
  });

  it('is registered again if the declaration has changed', () => {
    expect(matchesRegisteredDefinition(REGISTERED, { ...DECLARED, proof: 'source' })).toBe(false);
  });
});
