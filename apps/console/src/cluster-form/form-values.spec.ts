import { type Cluster } from '../api/clusters.ts';
import { toFormErrors } from './form-errors.ts';
import {
  replaceRetentionPolicyLabels,
  findRetentionPolicyIndex,
  buildInitialValues,
  mergeEdits,
  parseLabels,
  toDefinition,
  validateForm,
  validateLabels,
} from './form-values.ts';

describe('the cluster form', () => {
  const definition = {
    name: 'prod',
    store: 'main',
    endpoints: ['https://a:2379', 'https://b:2379'],
    onlyEndpoints: true,
    allowedEndpoints: ['10.0.0.0/8'],
    proof: 'source',
    requireProof: true,
    fullEverySeconds: 7200,
    attach: ['ca.key'],
    tls: { caFile: 'prod/ca.pem', serverName: 'etcd', insecureSkipVerify: false },
    auth: { user: 'backup', passwordFile: 'prod/password' },
    schedule: { cron: '5 * * * *', timeZone: 'Europe/Berlin', jitterSeconds: 60, paused: true },
    objectiveSeconds: 5400,
    followSeconds: 10,
    labels: { team: 'a=b, c' },
    credentialsTag: 'first',
    fieldOfLaterRelease: 7,
  };
  const cluster = definition as unknown as Cluster;
  const values = buildInitialValues('main', cluster);

  it('saves an untouched cluster unchanged, including the settings that it does not show', () => {
    expect(toDefinition(values, cluster)).toEqual({ ...definition, credentials: {} });
  });

  it('gives a new cluster one full snapshot a day, and leaves an existing one without incremental snapshots', () => {
    expect(toDefinition(buildInitialValues('main', undefined), undefined).fullEverySeconds).toBe(86_400);
    const alwaysFull = { ...cluster, fullEverySeconds: undefined };
    expect(toDefinition(buildInitialValues('main', alwaysFull), alwaysFull).fullEverySeconds).toBeUndefined();
  });

  it('spreads the hourly schedules of new clusters over all minutes', () => {
    const schedules = Array.from({ length: 5000 }, () => buildInitialValues('main', undefined).cron);
    expect(new Set(schedules)).toEqual(
      new Set(Array.from({ length: 60 }, (_, minute) => `${minute} * * * *`)),
    );
  });

  it('sends new credentials, omits kept ones and sends null for removed ones', () => {
    const { credentials } = toDefinition({ ...values, ca: 'PEM', removed: ['ca', 'key'] }, cluster);
    expect(credentials).toEqual({ ca: 'PEM', key: null });
  });

  it.each([{ ca: 'PEM' }, { removed: ['key' as const] }, { user: '' }])(
    'drops the tag of the stored credentials after the change %j',
    (change) => {
      expect(toDefinition({ ...values, ...change }, cluster).credentialsTag).toBeUndefined();
    },
  );

  it('rejects durations and labels that it would otherwise drop', () => {
    expect(validateForm(values)).toEqual({});
    expect(Object.keys(validateForm({ ...values, rpo: '4 hours', interval: '5', labels: 'team' }))).toEqual([
      'rpo',
      'interval',
      'labels',
    ]);
  });

  it.each(['team=qa, env=test', 'team=qa,env=test', 'team=qa env=test', 'team=qa\nteam=shop', '=qa'])(
    'refuses the labels %j',
    (text) => {
      expect(validateLabels(text).labels).toBeDefined();
    },
  );

  it('accepts a comma in a value, and a stored value that looks like two labels', () => {
    expect(validateLabels('owner=Ann, Bob\n\ndn=cn=a, ou=b', { dn: 'cn=a, ou=b' })).toEqual({});
  });

  it('keeps the changes of another user, and reports a field that both have changed', () => {
    const current = { ...cluster, objectiveSeconds: 3600, followSeconds: 60 };
    expect(mergeEdits({ ...values, rpo: '4h', user: 'root' }, cluster, current)).toEqual({
      merged: { ...values, rpo: '4h', user: 'root', interval: '1m' },
      conflicts: { rpo: expect.stringContaining('changed to “1h”') as string },
    });
  });

  it.each([
    'https://a:2379\n[::1]:2379',
    '--endpoints=https://a:2379,[::1]:2379',
    'ETCDCTL_ENDPOINTS="https://a:2379,[::1]:2379"',
    "  - https://a:2379\n  - '[::1]:2379'",
    '["https://a:2379", "[::1]:2379"]',
  ])('reads the endpoints from %p', (endpoints) => {
    const { endpoints: parsed } = toDefinition(
      { ...buildInitialValues('main', undefined), endpoints },
      undefined,
    );
    expect(parsed).toEqual(['https://a:2379', '[::1]:2379']);
  });

  it("shows an API error at its field, in the form's words", () => {
    const errors = [
      { at: 'body.endpoints[1]', message: 'is not an endpoint.' },
      { at: 'body.endpoints[2]', message: 'is not an endpoint.' },
      { at: 'body.name', message: 'Too big: expected string to have <=200 characters' },
    ];
    expect(toFormErrors(errors)).toEqual({
      endpoints: 'Endpoint 2 is not an endpoint.',
      name: 'The name may have at most 200 characters.',
    });
  });

  it('switches the retention policy and keeps the other labels', () => {
    const policies = ['short', 'long'].map((retention) => ({ labels: { retention }, rules: {} }));
    const labels = replaceRetentionPolicyLabels(policies, 1, 'team=shop\nretention=short');
    expect(findRetentionPolicyIndex(policies, parseLabels(labels))).toBe(1);
    expect(replaceRetentionPolicyLabels(policies, -1, labels)).toBe('team=shop');
  });
});
