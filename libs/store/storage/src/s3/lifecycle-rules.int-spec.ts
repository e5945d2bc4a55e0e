import {
  type BucketLifecycleConfiguration,
  PutBucketLifecycleConfigurationCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { describeWith, MinioServer, requireMinio } from '@etcd-kloset/testing';
import { selectRulesForStorePrefix } from './lifecycle-rules.ts';
import { sendS3Error, startScriptedHttpServer } from './testing/hostile-server.ts';
import { openWithCredentials } from './testing/open-with-credentials.ts';

const EXPIRES = { Status: 'Enabled', Expiration: { Days: 90 } } as const;

describe('a lifecycle rule', () => {
  const idsFor = (place: string, Rules: BucketLifecycleConfiguration['Rules']): string[] =>
    selectRulesForStorePrefix(place, { Rules })!.map(({ id, prefix }) => `${id} ${prefix}`);

  it('is included if its filter can match objects of the store', () => {
    const rules = [
      { ...EXPIRES, ID: 'all', Filter: {} },
      { ...EXPIRES, ID: 'old form', Prefix: 'prod/' },
      { ...EXPIRES, ID: 'above', Filter: { Prefix: 'pr' } },
      { ...EXPIRES, ID: 'below', Filter: { Prefix: 'prod/keys/' } },
      { ...EXPIRES, ID: 'beside', Filter: { Prefix: 'logs/' } },
      { ...EXPIRES, ID: 'tagged', Filter: { Tag: { Key: 'a', Value: 'b' } } },
      { ...EXPIRES, ID: 'both', Filter: { And: { Prefix: 'prod/', Tags: [{ Key: 'a', Value: 'b' }] } } },
      { ...EXPIRES, ID: 'off', Status: 'Disabled' as const, Filter: {} },
    ];
    expect(idsFor('prod/', rules)).toEqual(['all ', 'old form ', 'above ', 'below keys/']);
    expect(idsFor('', rules)).toContain('beside logs/');
  });

  it('is ignored if it only affects old versions and incomplete uploads', () => {
    const tidying = {
      Status: 'Enabled' as const,
      Filter: {},
      Expiration: { ExpiredObjectDeleteMarker: true },
      NoncurrentVersionExpiration: { NoncurrentDays: 30 },
      AbortIncompleteMultipartUpload: { DaysAfterInitiation: 7 },
    };
    expect(idsFor('', [tidying])).toEqual([]);
  });

  it('is reported as unknown if the server uses another format', () => {
    expect(selectRulesForStorePrefix('', { Rules: [{ ...EXPIRES, Status: undefined }] })).toBeUndefined();
  });

  it('moves small objects only if the rule or the bucket allows that', () => {
    const move = {
      ID: 'm',
      Status: 'Enabled' as const,
      Transitions: [{ Days: 5, StorageClass: 'GLACIER' as const }],
    };
    const sized = { ...move, Filter: { And: { ObjectSizeGreaterThan: 9, ObjectSizeLessThan: 100 } } };
    const TransitionDefaultMinimumObjectSize = 'all_storage_classes_128K';
    expect(
      selectRulesForStorePrefix('', { Rules: [move, sized], TransitionDefaultMinimumObjectSize }),
    ).toEqual([
      expect.objectContaining({ does: 'move', storageClass: 'GLACIER', afterDays: 5, minBytes: 131_072 }),
      expect.objectContaining({ minBytes: 10, maxBytes: 99 }),
    ]);
    expect(selectRulesForStorePrefix('', { Rules: [move] })).toEqual([
      expect.objectContaining({ minBytes: 0 }),
    ]);
  });
});

describe('a rule that moves objects to INTELLIGENT_TIERING', () => {
  /**
   * Returns the rules of a bucket with these archive configurations. Undefined means that reading them is
   * denied.
   */
  async function rulesWith(archives: string | undefined): Promise<unknown[]> {
    const server = await startScriptedHttpServer();
    const move = '<Transition><Days>30</Days><StorageClass>INTELLIGENT_TIERING</StorageClass></Transition>';
    server.setRequestHandler(({ url }, response) => {
      if (url!.includes('lifecycle'))
        response.end(
          `<LifecycleConfiguration><Rule><ID>cheap</ID><Status>Enabled</Status><Filter><Prefix></Prefix></Filter>${move}</Rule></LifecycleConfiguration>`,
        );
      else if (archives === undefined) sendS3Error(response, 403, 'AccessDenied');
      else
        response.end(
          `<ListBucketIntelligentTieringConfigurationsOutput><IsTruncated>false</IsTruncated>${archives}</ListBucketIntelligentTieringConfigurationsOutput>`,
        );
    });
    const storage = openWithCredentials(`s3://bucket/prod?endpoint=${server.endpoint}&region=us-east-1`);
    try {
      return [...(await storage.lifecycle!.readRules())!];
    } finally {
      await storage.close();
      await server.stop();
    }
  }
  const archive = (prefix: string, status: string): string =>
    `<IntelligentTieringConfiguration><Id>a</Id><Filter><Prefix>${prefix}</Prefix></Filter><Status>${status}</Status>` +
    '<Tiering><AccessTier>DEEP_ARCHIVE_ACCESS</AccessTier><Days>180</Days></Tiering>' +
    '<Tiering><AccessTier>ARCHIVE_ACCESS</AccessTier><Days>90</Days></Tiering></IntelligentTieringConfiguration>';
  const moves = { id: 'cheap', does: 'move', storageClass: 'INTELLIGENT_TIERING', afterDays: 30, prefix: '' };

  it('also archives them if the bucket has an archive configuration', async () => {
    const found = await rulesWith(archive('prod/clusters/', 'Enabled') + archive('logs/', 'Enabled'));
    expect(found).toEqual([
      expect.objectContaining(moves),
      expect.objectContaining({
        id: 'cheap',
        does: 'move',
        storageClass: 'ARCHIVE_ACCESS',
        afterDays: 120,
        prefix: 'clusters/',
        minBytes: 131_072,
      }),
    ]);
  });

  it('archives nothing if that is disabled, and sets mayFreeze if it is unreadable', async () => {
    expect(await rulesWith(archive('', 'Disabled'))).toEqual([expect.objectContaining(moves)]);
    expect(await rulesWith(undefined)).toEqual([expect.objectContaining({ ...moves, mayFreeze: true })]);
  });
});

await describeWith(requireMinio(), 'the lifecycle rules of a bucket on MinIO', (program) => {
  let server: MinioServer;
  beforeAll(async () => {
    server = await MinioServer.start(program);
    await server.makeBucket('bucket');
  });
  afterAll(() => server.stop());

  it('are empty at first and then match what was configured', async () => {
    const storage = openWithCredentials(server.url('bucket', 'prod'), server.credentials);
    expect(await storage.lifecycle!.readRules()).toEqual([]);
    const client = new S3Client({
      endpoint: server.endpoint,
      forcePathStyle: true,
      region: 'us-east-1',
      credentials: {
        accessKeyId: server.credentials.AWS_ACCESS_KEY_ID,
        secretAccessKey: server.credentials.AWS_SECRET_ACCESS_KEY,
      },
    });
    const Rules = [{ ...EXPIRES, ID: 'after 90 days', Filter: { Prefix: '' } }];
    await client.send(
      new PutBucketLifecycleConfigurationCommand({ Bucket: 'bucket', LifecycleConfiguration: { Rules } }),
    );
    expect(await storage.lifecycle!.readRules()).toEqual([
      { id: 'after 90 days', prefix: '', minBytes: 0, maxBytes: Infinity, does: 'delete', afterDays: 90 },
    ]);
    client.destroy();
    await storage.close();
  });
});
