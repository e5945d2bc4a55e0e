import { JOINING_RULE, searchForSegmentLoss } from './testing/segment-joining-model.ts';

describe('the protocol for joining segments', () => {
  it('loses nothing in any order of steps', () => {
    const { loss, states } = searchForSegmentLoss(JOINING_RULE);
    expect(loss).toBeUndefined();
    expect(states).toBeGreaterThan(1000);
  });

  it.each(Object.keys(JOINING_RULE))('loses data without its %s safeguard', (part) => {
    expect(searchForSegmentLoss({ ...JOINING_RULE, [part]: false }).loss).toBeDefined();
  });
});
