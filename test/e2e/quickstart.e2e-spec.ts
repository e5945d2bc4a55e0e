import { describeWith, requireEtcd, requireRedis, run } from '@etcd-kloset/testing';
import { inRepository } from '../shipping/support/repository.ts';

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'the quickstart', () => {
  it('requests its backup over the API, prints its events, and verifies the restore', async () => {
    const { stdout } = await run(process.execPath, [inRepository('tools/quickstart.ts')]);
    for (const type of ['backup.requested', 'backup.started', 'backup.committed'])
      expect(stdout).toContain(`\n  ${type} `);
    expect(stdout).toContain('The restore is verified');
  });
});
