import { type Problem } from '@etcd-kloset/health';
import { type IncidentRecorder } from './incident-recorders.ts';
import { Notifier } from './notifier.ts';
import { type NotifierState } from './state.ts';

const atMinute = (minute: number): string => new Date(minute * 60_000).toISOString();
const OUTAGE: Problem = {
  id: 'outage',
  code: 'store.unavailable',
  severity: 'critical',
  clusters: ['prod'],
  since: atMinute(0),
  cause: '',
  remedy: '',
};

describe('a recorder of incidents', () => {
  it('gets the start and the end of an outage once, with their times, when it works again', async () => {
    let state: NotifierState | undefined;
    const recorded: [boolean, string][] = [];
    for (const [minute, problems] of [[OUTAGE], [OUTAGE], [], [], []].entries()) {
      const journal: IncidentRecorder = (changes) => {
        if (minute < 3) return Promise.resolve(changes);
        for (const { isResolution, time } of changes) recorded.push([isResolution, time]);
        return Promise.resolve([]);
      };
      const notifier = new Notifier({
        load: () => Promise.resolve(state),
        save: (next) => Promise.resolve(void (state = structuredClone(next))),
      });
      const problemList = { time: atMinute(minute), problems, pending: [], unconfirmed: [] };
      await notifier.runDeliveryRound({
        problemList,
        labels: new Map(),
        channels: [],
        recorders: { journal },
      });
    }
    expect(recorded).toEqual([
      [false, atMinute(0)],
      [true, atMinute(2)],
    ]);
  });
});
