import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { UsageError } from '@etcd-kloset/errors';
import { addEpoch, createMasterBundle } from '@etcd-kloset/kloset';
import { temporaryFolder } from '@etcd-kloset/testing';
import { planNotificationChannels } from './channels.ts';
import { confirmPlan } from './confirm-plan.ts';
import { buildHostFiles } from './host-files.ts';
import { type Plan, type PlannedHost, planSetup } from './plan.ts';
import { chooseObjectLockTerms, mayHostsPrune, needsConsentToDelete, type Protection } from './protection.ts';
import { type Session } from './session.ts';
import { planStoreAccess } from './store-access.ts';
import { deriveSetupKeys } from './setup-keys.ts';

const folder = temporaryFolder();
const LOCK = { mode: 'compliance', days: 30 } as const;
const EXPOSED: Protection = {
  lock: undefined,
  isLockEnforced: { answer: 'no' },
  isVersioned: { answer: 'no' },
  canDelete: { answer: 'yes' },
  isDeleteAllowed: false,
  isMaintainedElsewhere: false,
};
const ARCHIVE = { launcher: '', backupUnit: '' };
const HOST = {
  name: 'cp1',
  hostname: 'cp1',
  files: {},
  variables: {},
  program: { path: '/usr/bin/etcd-kloset', state: 'current' },
  access: { address: 's3://backups/prod', files: {}, variables: {}, origin: 'given' },
} as PlannedHost;
const PLAN: Plan = {
  role: 'member',
  hosts: [HOST],
  address: 's3://backups/prod',
  survey: {
    keys: undefined,
    clusterIds: [],
    newKeyFiles: [],
    withStore: jest.fn(),
    clusters: [],
    locks: undefined,
    requestedLock: undefined,
  },
  cluster: 'prod',
  protection: EXPOSED,
  policies: [],
  retention: ['--keep-daily', '7'],
  channels: [],
};

/** @param answers what the operator types, in order */
function createSession(options: Partial<Session['options']>, ...answers: string[]): Session {
  const report = { explain: () => undefined, warn: () => undefined };
  const ask = (): Promise<string | undefined> => Promise.resolve(answers.shift());
  return {
    options: { ssh: [], endpoints: [], ...options },
    environment: {},
    report,
    ask,
    confirm: () => Promise.resolve(),
  } as unknown as Session;
}

describe('the protection of the backups', () => {
  it.each<[Partial<Protection>, boolean, boolean]>([
    [{}, true, false],
    [{ isDeleteAllowed: true }, false, true],
    [{ canDelete: { answer: 'no' } }, false, false],
    [{ canDelete: { answer: 'unknown', reason: 'only the hosts can test it' } }, false, false],
    [{ lock: LOCK }, false, true],
    [{ lock: LOCK, canDelete: { answer: 'no' } }, false, false],
    [{ lock: LOCK, isMaintainedElsewhere: true }, false, false],
  ])(
    'with %j asks for consent to deletions (%s), and lets the hosts prune (%s)',
    (change, needsConsent, prunes) => {
      const protection = { ...EXPOSED, ...change };
      expect([needsConsentToDelete(protection), mayHostsPrune(protection)]).toEqual([needsConsent, prunes]);
    },
  );

  it("uses the bucket's own terms, and no lock that the server does not enforce", () => {
    const report = {
      enabled: { answer: 'yes' },
      versioned: { answer: 'yes' },
      enforced: true,
      byDefault: undefined,
      reason: undefined,
    } as const;
    const byDefault = { mode: 'governance', days: 7 } as const;
    expect(chooseObjectLockTerms(report, undefined)).toEqual(LOCK);
    expect(chooseObjectLockTerms({ ...report, byDefault }, undefined)).toEqual(byDefault);
    expect(chooseObjectLockTerms({ ...report, enforced: false }, undefined)).toBeUndefined();
  });

  it('is given up only by an answer of its own, and not by --yes', async () => {
    expect((await confirmPlan(createSession({}, 'yes', 'yes'), PLAN)).protection.isDeleteAllowed).toBe(true);
    for (const session of [createSession({}, 'no', 'yes'), createSession({ yes: true }, 'yes')])
      await expect(confirmPlan(session, PLAN)).rejects.toMatchObject({ code: 'setup.not-agreed' });
  });
});

describe('the files of a host', () => {
  const bundle = createMasterBundle();

  it("keep the second store, its files and its access key when the hosts' own key is replaced", async () => {
    const hostCredentials = path.join(folder, 'hosts.env');
    writeFileSync(hostCredentials, 'AWS_ACCESS_KEY_ID=new\nAWS_SECRET_ACCESS_KEY=secret\n', { mode: 0o600 });
    const secondAddress =
      's3://copy/prod?ca-file=/etc/etcd-kloset/store-second-ca-file-1&profile=second-store';
    const section = '[second-store]\naws_access_key_id = copy\naws_secret_access_key = other\n';
    const installed = {
      ...HOST,
      variables: { ETCD_KLOSET_STORE: PLAN.address, ETCD_KLOSET_TO: secondAddress },
      files: { aws: `[default]\naws_access_key_id = old\n${section}`, 'store-second-ca-file-1': 'the CA' },
    };
    const aws = `[default]\naws_access_key_id = new\naws_secret_access_key = secret\n${section}`;
    const access = { secondAddress, files: { aws, 'store-second-ca-file-1': 'the CA' } };
    expect(
      await planStoreAccess(createSession({ hostCredentials }), PLAN.address, [installed, HOST]),
    ).toMatchObject([access, access]);
  });

  it('keep a current key, and replace it after a rotation', () => {
    const installed = { ...HOST, files: buildHostFiles(PLAN, HOST, deriveSetupKeys(bundle), ARCHIVE).config };
    expect(buildHostFiles(PLAN, installed, deriveSetupKeys(bundle), ARCHIVE).config).toEqual(installed.files);
    expect(
      buildHostFiles(PLAN, installed, deriveSetupKeys(addEpoch(bundle)), ARCHIVE).config['writer.key'],
    ).toContain('key epoch 2');
  });

  it('set the interval of continuous backup only if one was chosen', () => {
    const readVariables = (host: PlannedHost) =>
      buildHostFiles(PLAN, host, deriveSetupKeys(bundle), ARCHIVE).config['backup.env'];
    expect(readVariables({ ...HOST, interval: '1s' })).toMatch(/^ETCD_KLOSET_INTERVAL=1s$/m);
    expect(readVariables(HOST)).not.toContain('ETCD_KLOSET_INTERVAL');
  });

  it('include no key if the host has a key command', () => {
    const host = { ...HOST, variables: { ETCD_KLOSET_KEY_COMMAND: 'vault kv get' } };
    expect(Object.keys(buildHostFiles(PLAN, host, deriveSetupKeys(bundle), ARCHIVE).config)).toEqual([
      'setup.json',
      'backup.env',
    ]);
  });
});

it('the first run asks for a heartbeat URL until it is valid, and later runs keep it', async () => {
  const channels = await planNotificationChannels(
    createSession({}, 'htps://typo', 'https://ping.example.net/a'),
    undefined,
  );
  expect(channels).toMatchObject([{ format: 'heartbeat', secrets: { url: 'https://ping.example.net/a' } }]);
  expect(await planNotificationChannels(createSession({}, 'https://ping.example.net/b'), channels)).toEqual(
    channels,
  );
});

it('a BullMQ queue is refused as a channel of the hosts', async () => {
  const notify = path.join(folder, 'queue.yaml');
  writeFileSync(notify, 'webhooks: [{ name: payments, format: bullmq }]');
  await expect(planNotificationChannels(createSession({ notify }), undefined)).rejects.toThrow(
    'only the services deliver',
  );
});

it('the store is asked for again after a typo', async () => {
  const host = { ...HOST, operations: { readSystemdVersion: () => Promise.resolve(257) } } as PlannedHost;
  const session: Session = {
    ...createSession({ retentionOnly: true, ssh: [] }, '/bakups', '/backups'),
    findIgnoredSettings: () => [],
    parsePolicyVariables: () => ({}),
    surveyStore: (address) =>
      address === '/backups'
        ? Promise.resolve(PLAN.survey)
        : Promise.reject(new UsageError('No store is there.')),
  };
  expect(await planSetup(session, [host])).toMatchObject({ address: '/backups' });
});

describe('the objections to a plan', () => {
  const planFor = (options: Partial<Session['options']>, systemdVersion = 257): Promise<Plan> => {
    const operations = {
      readSystemdVersion: () => Promise.resolve(systemdVersion),
      inspectMember: () => Promise.resolve({ name: 'cp1', memberNames: [] }),
    };
    const session: Session = {
      ...createSession({ ssh: ['cp1'], yes: true, ...options }),
      signal: new AbortController().signal,
      findIgnoredSettings: () => [],
      surveyStore: () => Promise.resolve(PLAN.survey),
      findStoreId: () => Promise.resolve('another id'),
    };
    return planSetup(session, [{ ...HOST, foreignUnits: [], operations } as unknown as PlannedHost]);
  };
  const SFTP = 'sftp://backup@nas/etcd?password-file=/dev/null&fingerprint=SHA256:a';

  it('are all named at once', async () => {
    const options = { store: 'sftp://nas/etcd', secondStore: '/mnt/copy', heartbeat: 'hc-ping.com' };
    await expect(planFor(options, 239)).rejects.toMatchObject({
      code: 'setup.unsupported-host',
      message: expect.stringMatching(
        /^there are 5 objections[^]*systemd 239[^]*known-hosts=FILE[^]*--second-store cannot be a folder[^]*heartbeat URL[^]*--allow-delete/,
      ) as string,
    });
  });

  it.each<[Partial<Session['options']>, RegExp]>([
    [
      { store: 'azblob://backups/prod?chunk-class=archive', ssh: [] },
      /cannot have chunk-class=Archive[^]*--second-store[^]*generate-sas[^]*--host-credentials FILE/,
    ],
    [{ store: SFTP, secondStore: SFTP.replace('etcd', 'etcd/copy') }, /one contains the other/],
    [{ store: SFTP, secondStore: SFTP.replace('etcd', 'etcd-copy') }, /a store with other keys/],
    [
      { store: SFTP, endpoints: ['127.0.0.1:2379'], user: 'root:secret' },
      /^(?![^]*secret)[^]*--password-file/,
    ],
    [
      { store: SFTP, endpoints: ['127.0.0.1:2379'], cacert: 'ca.crt', key: '/home/ann/key' },
      /cannot read ca.crt, \/home\/ann\/key/,
    ],
  ])('include those to %j', async (options, message) => {
    await expect(planFor(options)).rejects.toThrow(message);
  });
});
