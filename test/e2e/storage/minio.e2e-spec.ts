import { describeWith, MinioServer, requireEtcd, requireMinio } from '@etcd-kloset/testing';
import { defineStoreLifeCycle } from '../support/store-life-cycle.ts';

await describeWith(Promise.all([requireMinio(), requireEtcd()]), 'a store on MinIO:', ([program]) => {
  let minio: MinioServer;
  beforeAll(async () => (minio = await MinioServer.start(program)));
  afterAll(() => minio.stop());

  defineStoreLifeCycle(() => minio);
});
