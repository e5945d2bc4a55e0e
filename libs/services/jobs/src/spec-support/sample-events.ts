import { type BackupResult } from '../backup/backup-job.ts';
import { type EventData, eventSchemas, type EventType } from '../events/event-types.ts';

export const BACKUP = '0b9e2f4a-9a43-4f0e-8a0e-5c1f8b1d2e3f';
const ATTEMPT = '1c9e2f4a-9a43-4f0e-8a0e-5c1f8b1d2e3f';
const REQUEST = '2d9e2f4a-9a43-4f0e-8a0e-5c1f8b1d2e3f';

const cluster = { cluster: 'prod', store: 'main' };
const ofBackup = { ...cluster, backup: BACKUP };
const error = { code: 'etcd.unreachable', message: 'No member answers.', advice: 'Look at the members.' };

export const RESULT: BackupResult = {
  ...cluster,
  snapshot: '20260101T000000Z-0123abcd',
  revision: 12_345,
  proof: 'proven',
  rows: { total: 1000, new: 10 },
  bytes: { stream: 4_000_000, added: 5000 },
  chunks: { new: 1, total: 7 },
  warnings: [],
  durationMs: 1234,
};

const incident: EventData<'problem.opened'> = {
  problem: 'store.full/main',
  code: 'store.full',
  title: 'Store full',
  severity: 'critical',
  store: 'main',
  clusters: ['prod', 'test'],
  since: '2026-01-01T00:00:00.000Z',
  cause: 'The store main is full.',
  consequences: ['RPO missed'],
  remedy: 'Enlarge the volume.',
};

const ofCopy = { ...cluster, from: 'disk', snapshot: RESULT.snapshot };

/** Sample data for every event type. */
export const SAMPLES: { readonly [Type in EventType]: EventData<Type> } = {
  'backup.requested': {
    ...ofBackup,
    request: REQUEST,
    trigger: 'queue',
    joined: true,
    requestedBy: 'payments',
  },
  'backup.started': { ...ofBackup, attempt: ATTEMPT },
  'backup.progress': {
    ...ofBackup,
    progress: { stage: 'stream', streamBytes: 100, chunks: { cut: 1, stored: 0 }, storedBytes: 0 },
  },
  'backup.committed': { ...ofBackup, result: RESULT },
  'backup.failed': { ...ofBackup, error },
  'backup.unproven': { ...ofBackup, snapshot: RESULT.snapshot, reason: 'Only one of three voters answered.' },
  'backup.mismatch': { ...ofBackup, snapshot: RESULT.snapshot, reason: 'Voter b has other data.' },
  'request.refused': { request: REQUEST, cluster: 'prod', error },
  'cluster.unreachable': { ...cluster, error },
  'cluster.registered': cluster,
  'cluster.changed': cluster,
  'cluster.removed': cluster,
  'cluster.due': {
    ...cluster,
    ageMs: 3_300_000,
    objectiveMs: 3_600_000,
    missedAt: '2026-01-01T00:00:00Z',
  },
  'cluster.overdue': { ...cluster, ageMs: 7_200_000, objectiveMs: 3_600_000 },
  'cluster.recovered': { ...cluster, ageMs: 60_000, objectiveMs: 3_600_000, wasOverdue: true },
  'cluster.gap': {
    ...cluster,
    after: 12_345,
    reason: 'etcd has compacted the changes after revision 12345.',
  },
  'cluster.mass-deletion': {
    ...cluster,
    since: '2026-11-24T19:31:00.000Z',
    until: '2026-11-24T19:32:00.000Z',
    heldUntil: '2026-12-08T19:31:00.000Z',
    deleted: 42,
    kinds: { secrets: 30, configmaps: 12 },
    revisionBefore: 12_345,
    command: 'etcd-kloset recover latest --store STORE --cluster prod --revision 12345',
  },
  'cluster.behind': { ...cluster, behindMs: 600_000, until: '2026-01-01T00:00:00Z' },
  'cluster.caught-up': { ...cluster, until: '2026-01-01T00:10:00Z' },
  'schedule.missed': { ...cluster, due: '2026-01-01T00:00:00Z', reason: 'No worker was there.' },
  'snapshot.found': { ...cluster, snapshot: RESULT.snapshot, proof: 'proven', time: '2026-01-01T00:00:00Z' },
  'snapshots.forgotten': { ...cluster, count: 1, snapshots: [RESULT.snapshot] },
  'retention.stopped': { ...cluster, error },
  'retention.resumed': cluster,
  'drill.passed': { ...cluster, snapshot: RESULT.snapshot, recoveryMs: 12_000 },
  'drill.failed': { ...cluster, snapshot: RESULT.snapshot, error },
  'copy.completed': { ...ofCopy, objects: 3, bytes: 5000 },
  'copy.failed': { ...ofCopy, error },
  'copy.lagging': { store: 'main', from: 'disk', snapshots: 2, ageMs: 7_200_000, lagAfterMs: 3_600_000 },
  'copy.recovered': { store: 'main', from: 'disk' },
  'thaw.completed': {
    ...cluster,
    snapshot: RESULT.snapshot,
    requestedAt: '2026-01-01T00:00:00Z',
    objects: 12,
    bytes: 34_000_000,
  },
  'thaw.failed': { ...cluster, snapshot: RESULT.snapshot, requestedAt: '2026-01-01T00:00:00Z', error },
  'values.read': {
    ...cluster,
    snapshot: RESULT.snapshot,
    requestedBy: 'shop',
    keys: ['/registry/configmaps/shop/web'],
    masked: true,
  },
  'ticket.issued': {
    cluster: 'prod',
    store: 'main',
    snapshot: '20261124t140500000z-0a1b2c3d',
    requestedBy: 'controller',
    purpose: 'RestoreRun payments/undo',
    approvedBy: 'kubernetes-admin',
  },
  'snapshot.downloaded': { ...cluster, snapshot: RESULT.snapshot, requestedBy: 'shop' },
  'incident.confirmed': {
    ...cluster,
    incident: 'deletion/2026-03-01T10:15/52',
    code: 'etcd.mass-deletion',
    title: 'Mass deletion',
    requestedBy: 'ann',
  },
  'restore.started': { ...cluster, requestedBy: 'ann@laptop', detail: 'recover: on cp1' },
  'store.unreachable': { store: 'main', error },
  'store.reachable': { store: 'main' },
  'store.full': { store: 'main', error },
  'store.writable': { store: 'main' },
  'store.pruned': { store: 'main', snapshots: 3, objects: 12, bytes: 34_000_000 },
  'store.checked': { store: 'main', clusters: 7, problems: 0, objects: 12, bytes: 34_000_000 },
  'store.damaged': { ...cluster, problems: 1, snapshots: 5 },
  'store.endangered': {
    store: 'main',
    rules: [{ rule: 'tidy', does: 'delete', afterDays: 90, message: 'It deletes chunks after 90 days.' }],
  },
  'problem.opened': incident,
  'problem.resolved': incident,
  'webhook.dead': { webhook: 'pager', event: `${BACKUP}/failed`, error },
  'webhook.test': { webhook: 'pager', requestedBy: 'ada' },
};

export const EVENT_TYPES = Object.keys(eventSchemas) as EventType[];
