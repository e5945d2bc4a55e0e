import { mkdir, mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type ClusterState, type ProblemList } from '@etcd-kloset/health';
import { formatPrometheusMetrics, writeTextfile } from './status-textfile.ts';

const time = '2026-11-24T20:00:00.000Z';
const now = new Date('2026-11-24T20:30:00.000Z');
const well = {
  cluster: 'the "best"\\one',
  state: 'ok',
  isLate: false,
  ageMs: 1_800_000,
  incomplete: [],
  newest: { proof: 'proven', hashKV: [] },
  restorable: { time },
  bytes: 5000,
  lastCheck: { time, sound: false },
  drillState: 'ok',
  lastDrill: { passed: true, time, recoveryMs: 1500 },
  changeLog: { time: new Date(time) },
} as unknown as ClusterState;
const none = {
  cluster: 'none',
  state: 'missing',
  isLate: false,
  ageMs: undefined,
  incomplete: [],
  bytes: 0,
  newest: undefined,
  newestVerified: undefined,
  drillState: 'missing',
  lastDrill: undefined,
  lastCheck: undefined,
} as unknown as ClusterState;

const list: ProblemList = {
  time: now.toISOString(),
  problems: [
    {
      id: 'a',
      code: 'name.ambiguous',
      severity: 'critical',
      store: 's3://b/etcd',
      clusters: [well.cluster],
      since: time,
      cause: '',
      remedy: '',
    },
  ],
  pending: [],
  unconfirmed: [],
};

describe('the file for node_exporter', () => {
  it("has each cluster's available metrics, and the time at which it was written", () => {
    const clusters = [well, none].map((each) => ({ ...each, rpoMs: 7_200_000 }));
    const text = formatPrometheusMetrics({ clusters, problemList: list }, 's3://b/etcd');
    const at = (cluster: string): string => `{cluster="${cluster}",store="s3://b/etcd"}`;
    const best = at('the \\"best\\"\\\\one');
    expect(text.split('\n').filter((line) => !line.startsWith('#'))).toEqual([
      String.raw`kloset_problem{code="name.ambiguous",severity="critical",store="s3://b/etcd",cluster="the \"best\"\\one"} 1`,
      `kloset_cluster_restorable${best} 0`,
      `kloset_backup_age_seconds${best} 1800`,
      `kloset_backup_timestamp_seconds${best} 1795550400`,
      `kloset_backup_objective_seconds${best} 7200`,
      `kloset_backup_objective_seconds${at('none')} 7200`,
      `kloset_backup_objective_met${best} 1`,
      `kloset_backup_objective_met${at('none')} 0`,
      `kloset_snapshot_mismatch${best} 0`,
      `kloset_drill_timestamp_seconds${best} 1795550400`,
      `kloset_drill_passed${best} 1`,
      `kloset_drill_recovery_seconds${best} 1.5`,
      `kloset_check_timestamp_seconds${best} 1795550400`,
      `kloset_check_sound${best} 0`,
      `kloset_followed_timestamp_seconds${best} 1795550400`,
      `kloset_cluster_bytes${best} 5000`,
      `kloset_cluster_bytes${at('none')} 0`,
      'kloset_status_timestamp_seconds{store="s3://b/etcd"} 1795552200',
      '',
    ]);
  });

  it('replaces the previous file atomically, is world-readable, and leaves no temporary file', async () => {
    const folder = await mkdtemp(path.join(tmpdir(), 'textfile-'));
    const file = path.join(folder, 'kloset.prom');
    const before = process.umask(0o077);
    try {
      for (const text of ['old\n', 'new\n']) await writeTextfile(file, text);
      expect(await readFile(file, 'utf8')).toBe('new\n');
      expect((await stat(file)).mode & 0o777).toBe(0o644);
      await mkdir(path.join(folder, 'taken'));
      for (const wrong of ['taken', 'missing/kloset.prom']) {
        await expect(writeTextfile(path.join(folder, wrong), 'x')).rejects.toMatchObject({
          code: 'output.failed',
          message: expect.stringContaining(path.join(folder, wrong)) as string,
        });
      }
      expect((await readdir(folder)).sort()).toEqual(['kloset.prom', 'taken']);
    } finally {
      process.umask(before);
      await rm(folder, { recursive: true });
    }
  });
});
