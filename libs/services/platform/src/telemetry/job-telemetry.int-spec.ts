import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import {
  resolveTestProgram,
  describeWith,
  reserveFreePorts,
  RedisServer,
  requireRedis,
} from '@etcd-kloset/testing';
import { CHUNKS_IN_TRACE } from './job-telemetry.ts';
import { GrpcReceiver } from './spec-support/grpc-receiver.ts';
import { OtlpReceiver, type ReceivedSpan } from './spec-support/otlp-receiver.ts';

const JOBS = CHUNKS_IN_TRACE + 3;
const CONSUMER = 5;
const ERROR = 2;

await describeWith(requireRedis(), 'a trace through jobs', (program) => {
  let redis: RedisServer;
  let collector: OtlpReceiver;
  beforeAll(async () => {
    [redis, collector] = await Promise.all([RedisServer.start(program), OtlpReceiver.start()]);
  });
  afterAll(() => Promise.all([redis.stop(), collector.stop()]));

  async function run(file: string, jobs: number, env: NodeJS.ProcessEnv): Promise<string> {
    const script = resolveTestProgram(path.join(import.meta.dirname, 'spec-support', file));
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [script, String(redis.port), String(jobs)],
      {
        env: {
          PATH,
          NODE_COMPILE_CACHE,
          OTEL_EXPORTER_OTLP_ENDPOINT: collector.url,
          // On a busy machine, the default timeouts can expire before the export starts.
          OTEL_EXPORTER_OTLP_TIMEOUT: '30000',
          ...env,
        },
      },
    );
    return stdout;
  }

  describe('sent as JSON', () => {
    let lines: Record<string, unknown>[];
    let backup: ReceivedSpan;
    const named = (name: string): ReceivedSpan[] => collector.spans().filter((span) => span.name === name);

    beforeAll(async () => {
      const env = { OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json' };
      const [, stdout] = await Promise.all([
        run('job-sender-main.ts', JOBS, env),
        run('job-worker-main.ts', JOBS, env),
      ]);
      lines = stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as Record<string, unknown>);
      backup = named('backup')[0]!;
    });

    it('continues in the process that takes the job', () => {
      expect(backup.service).toBe('etcd-kloset-snapshot-worker');
      const adds = named('add chunks.seal');
      const processed = named('process chunks').filter(({ traceId }) => traceId === backup.traceId);
      expect(adds).toHaveLength(CHUNKS_IN_TRACE);
      expect(adds.every(({ parentSpanId }) => parentSpanId === backup.spanId)).toBe(true);
      expect(processed).toHaveLength(CHUNKS_IN_TRACE);
      expect(new Set(processed.map(({ parentSpanId }) => parentSpanId))).toEqual(
        new Set(adds.map(({ spanId }) => spanId)),
      );
      expect(
        processed.every(({ kind, service }) => kind === CONSUMER && service.endsWith('chunk-worker')),
      ).toBe(true);
    });

    it('is linked from the traces of later jobs in a large fan-out', () => {
      const further = named('process chunks').filter(({ traceId }) => traceId !== backup.traceId);
      expect(further).toHaveLength(JOBS - CHUNKS_IN_TRACE);
      expect(new Set(further.map(({ traceId }) => traceId)).size).toBe(further.length);
      for (const { links, parentSpanId } of further) {
        expect(parentSpanId ?? '').toBe('');
        expect(links).toMatchObject([{ traceId: backup.traceId, spanId: backup.spanId }]);
      }
    });

    it('contains the work of each job and the jobs that it adds', () => {
      for (const { spanId, traceId } of named('process chunks')) {
        const encryptionSpans = named('seal').filter((span) => span.parentSpanId === spanId);
        expect(encryptionSpans.map((span) => span.traceId)).toEqual([traceId]);
      }
      const encryptionSpans = new Map(named('seal').map((span) => [span.spanId, span]));
      expect(named('add puts.put')).toHaveLength(JOBS - 1);
      for (const put of named('add puts.put')) {
        expect(encryptionSpans.get(put.parentSpanId!)?.traceId).toBe(put.traceId);
      }
    });

    it('marks a failed job, without secrets', () => {
      const [failed, ...more] = collector
        .spans()
        .filter(({ name, status }) => name === 'process chunks' && status.code === ERROR);
      expect(more).toEqual([]);
      expect(failed?.status.message).toBe('cannot reach redis://:[redacted]@redis');
      // eslint-disable-next-line house/absent-text-exists -- These are the secrets of the programs in spec-support.
      expect(collector.text()).not.toMatch(/hunter2|result-of-a-job/);
    });

    it('has no spans for polling an empty queue', () => {
      const names = new Set(collector.spans().map(({ name }) => name));
      expect([...names].sort()).toEqual([
        'add chunks.seal',
        'add puts.put',
        'backup',
        'process chunks',
        'seal',
      ]);
    });

    it('is named in the log of the work', () => {
      const encryptionSpans = new Map(named('seal').map((span) => [span.spanId, span.traceId]));
      const encryptionLines = lines.filter(({ msg }) => msg === 'Sealing.');
      expect(encryptionLines).toHaveLength(JOBS);
      for (const line of encryptionLines)
        expect(encryptionSpans.get(line.span_id as string)).toBe(line.trace_id);
    });

    it('comes with the metrics', () => {
      expect(collector.text('/v1/metrics')).toContain('"name":"kloset_stream_bytes_total"');
    });
  });

  it('is sent as protobuf by default', async () => {
    collector.received.length = 0;
    await run('job-sender-main.ts', 1, {
      OTEL_SERVICE_NAME: 'my-backups',
      OTEL_RESOURCE_ATTRIBUTES: 'deployment.environment=prod',
    });
    for (const path of ['/v1/traces', '/v1/metrics']) {
      const sent = collector.received.filter((each) => each.path === path);
      expect(sent.map(({ type }) => type)).toEqual(sent.map(() => 'application/x-protobuf'));
      expect(collector.text(path)).toContain('my-backups');
      expect(collector.text(path)).toContain('deployment.environment');
    }
    expect(collector.text('/v1/traces')).toContain('add chunks.seal');
    expect(collector.text('/v1/metrics')).toContain('kloset_stream_bytes_total');
  });

  it('is sent over gRPC if configured', async () => {
    const grpc = await GrpcReceiver.start();
    const log = await run('job-sender-main.ts', 1, {
      OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc',
      OTEL_EXPORTER_OTLP_ENDPOINT: grpc.url,
    });
    grpc.stop();
    expect(log).not.toContain('Could not flush');
    expect(grpc.text('trace')).toContain('add chunks.seal');
    expect(grpc.text('metrics')).toContain('kloset_stream_bytes_total');
  });

  it('does not block shutdown when the collector is unavailable', async () => {
    const [port] = await reserveFreePorts(1);
    const unreachableUrl = `http://127.0.0.1:${port}`;
    await run('job-sender-main.ts', 1, {
      OTEL_EXPORTER_OTLP_ENDPOINT: unreachableUrl,
      OTEL_EXPORTER_OTLP_TIMEOUT: undefined,
      TEST_MODE: 'exit',
    });
  });

  it.each([
    [{ OTEL_SDK_DISABLED: 'true' }, []],
    [{ OTEL_TRACES_SAMPLER: 'always_off' }, ['/v1/metrics']],
  ])('is not sent when it is switched off: %j', async (env, sent) => {
    collector.received.length = 0;
    await run('job-sender-main.ts', 1, env);
    expect([...new Set(collector.received.map((each) => each.path))]).toEqual(sent);
  });
});
