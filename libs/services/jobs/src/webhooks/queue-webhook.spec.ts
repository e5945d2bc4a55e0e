import { randomUUID } from 'node:crypto';
import { makeEvent } from '../events/cloud-event.ts';
import { SAMPLES } from '../spec-support/sample-events.ts';
import { isForWebhook } from './queue-webhook.ts';
import { webhookJobId, webhookName } from './webhook-job.ts';

const cluster = { cluster: 'prod', store: 'main' };
const registered = makeEvent('cluster.registered', cluster);
const progress = makeEvent('backup.progress', {
  ...cluster,
  backup: randomUUID(),
  progress: { stage: 'connect', streamBytes: 0, chunks: { cut: 0, stored: 0 }, storedBytes: 0 },
});
const dead = makeEvent('webhook.dead', {
  webhook: 'pager',
  event: 'x',
  error: { code: 'webhook.refused', message: 'no' },
});

describe('a webhook', () => {
  it('receives values.read, which contains etcd keys, only if it lists that type', () => {
    const read = makeEvent('values.read', SAMPLES['values.read']);
    expect(isForWebhook(undefined, read)).toBe(false);
    expect(isForWebhook(['values.read'], read)).toBe(true);
  });

  it('receives the types it lists, or by default everything except progress', () => {
    expect(isForWebhook(undefined, registered)).toBe(true);
    expect(isForWebhook(undefined, progress)).toBe(false);
    expect(isForWebhook(['backup.progress'], progress)).toBe(true);
    expect(isForWebhook(['backup.progress'], registered)).toBe(false);
  });

  it('never receives webhook.dead, which could cause a loop', () => {
    expect(isForWebhook(undefined, dead)).toBe(false);
    expect(isForWebhook(['webhook.dead'], dead)).toBe(false);
  });

  it('can have any name that the configuration accepts', () => {
    for (const name of ['pager', 'Pager.Main_1', 'x'.repeat(64)]) expect(webhookName.parse(name)).toBe(name);
    for (const name of ['', '-pager', 'a:b', 'x'.repeat(65)])
      expect(webhookName.safeParse(name).success).toBe(false);
  });

  it('has one valid BullMQ job id per event', () => {
    const id = webhookJobId('pager', 'main/prod:1/missed/2026-01-01T00:00:00Z');
    expect(id).toMatch(/^pager\.[0-9a-f]{32}$/);
    expect(webhookJobId('pager', 'main/prod:1/missed/2026-01-01T00:00:00Z')).toBe(id);
    expect(webhookJobId('other', 'main/prod:1/missed/2026-01-01T00:00:00Z')).not.toBe(id);
    expect(webhookJobId('pager', 'another')).not.toBe(id);
  });
});
