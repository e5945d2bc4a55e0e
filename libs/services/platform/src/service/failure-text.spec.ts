import { KlosetError } from '@etcd-kloset/errors';
import { formatFatalError } from './run-service.ts';

it('a fatal error is printed without terminal control characters', () => {
  expect(formatFatalError(new KlosetError('store.bad', 'no \u001b[2J', { advice: 'Look.' }))).toBe(
    'no \\u001b[2J\nLook.',
  );
  expect(formatFatalError(new Error('no \u009b2J'))).toMatch(/^Error: no \\u009b2J\n +at /);
});
