import { type JsonObject } from '../json.ts';
import { hideSecrets } from './hide-secrets.ts';

const isHidden = (object: JsonObject): boolean => !JSON.stringify(hideSecrets([object])).includes('hunter2');

it('hides the values in fields for environment variables, and in no similar field', () => {
  const names = [
    'env',
    'envs',
    'extraEnv',
    'extra_env',
    'extra-env-vars',
    'envVar',
    'env_variables',
    'environmentVariables',
  ];
  const similar = ['envoy', 'dotenv', 'envFrom', 'environmental'];
  expect([...names, ...similar].filter((name) => isHidden({ [name]: { A: 'hunter2' } }))).toEqual(names);
});

it('hides the text of fields for credentials, and of no similar field', () => {
  const names = ['password', 'sshPassphrase', 'token', 'apiKey', 'private_key', 'secret-key', 'ACCESSKEY'];
  const similar = ['passwordFile', 'key', 'value'];
  expect([...names, ...similar].filter((name) => isHidden({ [name]: 'hunter2' }))).toEqual(names);
  expect(isHidden({ token: { secretName: 'hunter2' } })).toBe(false);
});

it('shows the names and sources of variables, and which values are equal', () => {
  const source = { name: 'B', valueFrom: { secretKeyRef: { key: 'b' } } };
  const build = (value: string, other: string): JsonObject => ({
    env: [{ name: 'A', value, default: other }, source, { valueFrom: other }],
  });
  expect(hideSecrets([build('x', 'y'), undefined, build('z', 'x')])).toEqual([
    build('hidden value 1', 'hidden value 2'),
    undefined,
    build('hidden value 3', 'hidden value 1'),
  ]);
});
