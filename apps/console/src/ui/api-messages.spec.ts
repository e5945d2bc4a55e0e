import { ApiProblem } from '@etcd-kloset/client';
import { describeError, withoutApiAdvice } from './api-messages.ts';

const describeProblem = (problem: object) =>
  describeError(
    new ApiProblem({ status: 409, headers: new Headers() }, { code: 'x', detail: 'no', ...problem }),
  );

it.each([
  ['Try again. GET /v1/stores shows the state of each store.', 'Try again.'],
  [
    'The store has no change log. Use --revision N: `etcd-kloset get KEY` lists them.',
    'The store has no change log.',
  ],
  ['Run `etcd-kloset check --read-data`.', 'Run `etcd-kloset check --read-data`.'],
  ['Use showSecrets=true with an API key that allows it.', ''],
])('a page shows the advice %j without requests and flags', (advice, shown) => {
  expect(describeProblem({ advice }).advice).toBe(shown);
});

it('a page names an invalid value without its place in the request', () => {
  const errors = [{ at: 'query.time', message: 'is in the future' }];
  expect(describeProblem({ detail: 'Invalid parameter', errors })).toEqual({
    detail: 'The value of “time” is in the future.',
  });
});

it('a finding keeps the remedy of a failed backup without the request that confirms it', () => {
  expect(
    withoutApiAdvice(
      'Restore the cluster, or confirm a rebuilt one with POST /v1/clusters/{cluster}/confirmations and the `incident` of its open problem.',
    ),
  ).toBe('Restore the cluster, or confirm a rebuilt one.');
});
