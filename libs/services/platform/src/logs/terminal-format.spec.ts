import { KlosetError } from '@etcd-kloset/errors';
import { createLogger, createTerminalLogStream } from './logger.ts';

it('the terminal format shows time, level, message and fields, with the error below', () => {
  let text = '';
  const log = createLogger({
    service: 'api',
    destination: createTerminalLogStream({ write: (line) => (text += line) }),
  });
  log.info('Started.', { port: 8080, of: { a: 1 } });
  log.warn('It failed.', {
    error: new KlosetError('etcd.unreachable', 'No member answers.', { advice: 'Look.' }),
  });
  expect(text).toMatch(
    /^\d\d:\d\d:\d\d info {2}api: Started\. port=8080 of=\{"a":1\}\n\d\d:\d\d:\d\d warn {2}api: It failed\.\n {2}No member answers\.\n {2}Look\. \(etcd\.unreachable\)\n$/,
  );
});

it('the terminal format escapes control characters and line breaks', () => {
  let text = '';
  const log = createLogger({
    service: 'api',
    destination: createTerminalLogStream({ write: (line) => (text += line) }),
  });
  log.warn('It failed.', { member: 'a\u009b2J\nb', error: new KlosetError('etcd.failed', 'said \u001b[2J') });
  expect(text.slice(9)).toBe(
    'warn  api: It failed. member="a\\u009b2J\\nb"\n  said \\u001b[2J (etcd.failed)\n',
  );
});
