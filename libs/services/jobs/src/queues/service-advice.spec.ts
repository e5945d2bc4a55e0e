import { KlosetError } from '@etcd-kloset/errors';
import { toJobFailure } from './job-state.ts';

it.each([
  ['Check the user (--user, --password).', 'Check the user (auth.user, credentials.password).'],
  ['Choose another folder with --spool-dir.', 'Choose another folder with limits.spoolFolder.'],
  ['Check the member. To wait longer, raise --command-timeout.', 'Check the member.'],
  ['Run `etcd-kloset drill --etcd PATH`.', 'Run `etcd-kloset drill --etcd PATH`.'],
  ['Raise --quota-backend-bytes, or give --key-file.', 'Raise --quota-backend-bytes, or give --key-file.'],
])('the failure of a job names settings in place of flags: %s', (advice, expected) => {
  expect(toJobFailure(new KlosetError('etcd.auth', 'It failed.', { advice }))).toEqual({
    code: 'etcd.auth',
    message: 'It failed.',
    advice: expected,
  });
});
