import { FaultWatch } from './fault-watch.ts';

const DOWN = { host: 'cp2', memberId: '2', fault: 'down' } as const;

describe('a fault that a restart also causes', () => {
  it('is confirmed only after the join jobs have been silent for more than two minutes without a break', () => {
    const watch = new FaultWatch();
    expect([0, 120_000].map((time) => watch.confirmSilence(time))).toEqual([false, false]);
    expect(watch.confirmSilence(watch.findNextConfirmationMs(120_000))).toBe(true);
    watch.confirmMemberFaults([], [], 130_000);
    expect(watch.confirmSilence(140_000)).toBe(false);
  });

  it('is confirmed once a member has been down for 90 seconds, and stays so after a restart of the API', () => {
    const watch = new FaultWatch();
    const counts = [0, 89_999, 90_000].map((time) => watch.confirmMemberFaults([DOWN], [], time).length);
    expect(counts).toEqual([0, 0, 1]);
    expect(new FaultWatch().confirmMemberFaults([DOWN], [DOWN], 1)).toEqual([{ ...DOWN, isConfirmed: true }]);
  });
});
