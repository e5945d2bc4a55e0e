import { NEWEST_WRITE } from '../snapshot/restore-point.ts';
import { choosePointAtTime } from './choose-point.ts';

const at = (minute: number): string => new Date(minute * 60_000).toISOString();
const snapshots = [50, 30, 10].map((minute) => ({ id: `s${minute}`, time: at(minute) }));
const periods = [
  { begins: at(10), ends: at(20), to: 7 },
  { begins: at(30), ends: at(30), to: 8 },
  { begins: at(50), ends: at(50), to: 9 },
];

it.each([
  [5, false, { snapshot: 's10' }],
  [15, false, { snapshot: 'latest', time: at(15) }],
  [25, false, { snapshot: 's10', revision: 7 }],
  [40, false, { snapshot: 's30' }],
  [40, true, { snapshot: 's50' }],
  [55, false, NEWEST_WRITE],
])(
  'the timeline selects a point that can be restored for minute %d (forward: %p)',
  (minute, isForward, point) => {
    expect(choosePointAtTime(minute * 60_000, periods, snapshots, isForward)).toEqual(point);
  },
);
