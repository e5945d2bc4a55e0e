import { parsePlan, serializePlan, type RecoveryPlan } from './recovery-plan.ts';

const plan: RecoveryPlan = {
  store: '0123456789abcdef0123456789abcdef',
  cluster: 'prod: Zürich',
  snapshot: '20261219t201716661z-e0c66143',
  revision: 123_456,
  isEarlier: false,
  bumpRevision: 1_000_000_000,
  token: '20261219t201716661z-e0c66143-00c0ffee',
  members: new Map([
    ['node-1', ['https://10.0.0.1:2380']],
    ['node-2', ['https://10.0.0.2:2380', 'https://[fd00::2]:2380']],
  ]),
  madeAt: '2026-12-19T20:20:00.000Z',
  madeOn: 'node-1',
};

describe('a recovery plan', () => {
  it('survives formatting and parsing', () => {
    expect(parsePlan(serializePlan(plan), 'plan.txt')).toEqual(plan);
  });

  it('uses format 2 for an earlier revision, so that older releases reject it', () => {
    const earlier = { ...plan, isEarlier: true };
    expect(serializePlan(earlier)).toContain('format: 2');
    expect(parsePlan(serializePlan(earlier), 'plan.txt')).toEqual(earlier);
  });

  it('is parsed despite changed spaces, changed line endings and removed comments', () => {
    const changed = serializePlan(plan)
      .split('\n')
      .filter((line) => !line.startsWith('#'))
      .map((line) => `  ${line.replace(': ', ':   ')}  `)
      .join('\r\n\r\n');
    expect(parsePlan(changed, 'plan.txt')).toEqual(plan);
  });

  it.each([
    ['a mistyped digit', (text: string) => text.replace('123456', '123457')],
    ['a missing line', (text: string) => text.replace(/^token.*\n/m, '')],
    ['a truncated end', (text: string) => text.slice(0, -20)],
    ['a later format', (text: string) => text.replace('format: 1', 'format: 3')],
    ['no content', () => ''],
  ])('is rejected with %s', (_, spoil) => {
    expect(() => parsePlan(spoil(serializePlan(plan)), 'plan.txt')).toThrow(
      /plan\.txt is not a valid recovery plan/,
    );
  });
});
