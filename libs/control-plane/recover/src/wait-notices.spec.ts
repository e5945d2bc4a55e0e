import { WaitNotices } from './wait-notices.ts';

let printed: string[];
let waits: WaitNotices;
const never = new Promise<void>(() => undefined);

beforeEach(() => {
  jest.useFakeTimers();
  printed = [];
  waits = new WaitNotices((sentence) => printed.push(sentence));
});
afterEach(() => {
  waits.stop();
  jest.useRealTimers();
});

function passSeconds(seconds: number): void {
  for (let second = 0; second < seconds; second++) jest.advanceTimersByTime(1000);
}

describe('WaitNotices', () => {
  it('names the hosts that are still working, and what they wait for, in every nine seconds of silence', async () => {
    await waits.trackHostWork('cp1', Promise.resolve());
    for (const host of ['cp2', 'cp3', 'cp4']) void waits.trackHostWork(host, never);
    waits.setWaitSubject('cp4', 'etcd does not serve yet');
    passSeconds(18);
    expect(printed).toEqual(Array(2).fill('still waiting for cp2 and cp3; cp4 (etcd does not serve yet)'));
  });

  it('prints nothing while other output appears, or while the operator is asked a question', () => {
    for (let round = 0; round < 3; round++) {
      passSeconds(5);
      waits.resetSilenceTimer();
    }
    void waits.muteDuringPrompt(never);
    passSeconds(60);
    expect(printed).toEqual([]);
  });
});
