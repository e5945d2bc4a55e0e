import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { CommandFailedError, run } from '@etcd-kloset/testing';
import { inRepository } from '../../../shipping/support/repository.ts';
import { type Document } from './document.ts';

const HOOKS_FILE = inRepository('test/e2e/support/fuzz/schemathesis-hooks.py');

export interface FuzzRun {
  readonly url: string;
  readonly document: Document;
  /** The API key. Without it, requests are unauthenticated. */
  readonly key?: string;
  /** Whether to generate requests that conform to the document (`positive`) or violate it (`negative`). */
  readonly mode: 'positive' | 'negative';
  readonly phases: readonly ('coverage' | 'fuzzing' | 'stateful')[];
  readonly seed: number;
  /** The number of requests per operation in the `fuzzing` phase, and of request sequences in `stateful`. */
  readonly examples: number;
}

export interface FuzzReport {
  /** The number of operations that received a request. */
  readonly tested: number;
  readonly requests: number;
  /** Operations that answered at least one request with success, such as `GET /v1/jobs`. */
  readonly accepted: readonly string[];
}

interface JsonReport {
  readonly operations: { readonly tested: number };
  readonly test_cases: { readonly generated: number };
  readonly valid_rates: Record<string, Record<string, { readonly accepted: number }>>;
}

/**
 * Runs schemathesis, which generates requests from the document and validates every response. The same seed
 * generates the same requests as long as the responses are the same.
 *
 * @throws an error with the seed, each failure and how to reproduce it
 */
export async function fuzz(schemathesis: string, options: FuzzRun): Promise<FuzzReport> {
  const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-fuzz-'));
  const pathInFolder = (name: string): string => path.join(folder, name);
  try {
    await writeFile(pathInFolder('openapi.json'), JSON.stringify(options.document));
    await writeFile(pathInFolder('schemathesis.toml'), buildConfiguration(options));
    const { mode, phases, seed, examples, url, key = '' } = options;
    await run(
      schemathesis,
      [
        ...[
          '--config-file',
          pathInFolder('schemathesis.toml'),
          'run',
          pathInFolder('openapi.json'),
          '--url',
          url,
          '--no-color',
        ],
        ...['--mode', mode, '--phases', phases.join(), '--max-examples', String(examples)],
        ...[
          '--seed',
          String(seed),
          '--workers',
          '1',
          '--generation-database',
          'none',
          '--continue-on-failure',
        ],
        ...['--report', 'json', '--report-json-path', pathInFolder('report.json')],
      ],
      {
        cwd: folder,
        env: {
          ...process.env,
          ETCD_KLOSET_API_KEY: key,
          SCHEMATHESIS_HOOKS: HOOKS_FILE,
          PYTHONDONTWRITEBYTECODE: '1',
        },
      },
    );
    return summarizeReport(JSON.parse(await readFile(pathInFolder('report.json'), 'utf8')) as JsonReport);
  } catch (error) {
    if (!(error instanceof CommandFailedError) || error.exitCode === null) throw error;
    throw new Error(`schemathesis found failures (seed ${options.seed}):\n${error.stdout}${error.stderr}`, {
      cause: error,
    });
  } finally {
    await rm(folder, { recursive: true });
  }
}

function summarizeReport({ operations, test_cases, valid_rates }: JsonReport): FuzzReport {
  const accepted = Object.entries(valid_rates)
    .filter(([, phases]) => Object.values(phases).some((phase) => phase.accepted > 0))
    .map(([operation]) => operation);
  return { tested: operations.tested, requests: test_cases.generated, accepted: accepted.sort() };
}

/** Warnings that mean a run tested less than it appears to. */
const FAIL_ON = ['unsupported_regex', 'rate_limited', 'unmatched_filter', 'missing_deserializer'];

/**
 * Additional statuses allowed for conforming requests. They cover rules that a schema cannot express, such as
 * that a certificate needs its key (`cluster.invalid`) or that an Idempotency-Key was already used.
 */
const REFUSALS: Readonly<Record<string, readonly number[]>> = {
  // OpenAPI cannot express that two days must be in order, and at most 400 days apart.
  readAuditReport: [422],
  exportAuditReport: [422],
  createCluster: [422],
  putCluster: [422],
  patchCluster: [422],
  testConnection: [422],
  requestBackup: [422],
  // The fuzzer cannot guess the API key or the ticket in these requests.
  beginSession: [401],
  downloadWithTicket: [401],
  // These take a join key, and refuse the fuzzer's API key.
  joinCluster: [401],
  checkJoin: [401],
  openJoinTunnel: [401],
  openJoinConnection: [401],
  readJoinManifest: [401],
};

/** The statuses that reject an invalid request. One that is too large is rejected before it is parsed. */
const REJECTIONS = [400, 401, 403, 404, 405, 409, 413, 415, 422, 431];

function buildConfiguration({ key, mode }: FuzzRun): string {
  const refused = key === undefined ? [401, 403, 404, 409] : [403, 404, 409];
  const statuses = (more: readonly number[]): string => JSON.stringify(['2xx', ...refused, ...more]);
  const allowStatuses = (operationFilter: string, more: readonly number[]): string[] => [
    '[[operations]]',
    operationFilter,
    `checks = { positive_data_acceptance = { expected-statuses = ${statuses(more)} } }`,
  ];
  return [
    `request-timeout = 30`,
    ...(key === undefined ? [] : ['[auth.openapi.apiKey]', 'bearer = "${ETCD_KLOSET_API_KEY}"']),
    '[warnings]',
    `fail-on = ${JSON.stringify(FAIL_ON)}`,
    '[checks]',
    `positive_data_acceptance = { expected-statuses = ${statuses([])} }`,
    `negative_data_rejection = { expected-statuses = ${JSON.stringify(REJECTIONS)} }`,
    // An event stream never ends, so validate only its first event.
    '[[operations]]',
    'include-operation-id = "streamEvents"',
    'max-stream-events = 1',
    ...Object.entries(REFUSALS).flatMap(([operation, more]) =>
      allowStatuses(`include-operation-id = "${operation}"`, more),
    ),
    // A negative run also sends a few conforming requests. OpenAPI cannot express that the snapshot `latest` needs a
    // cluster, so these may omit it. Positive runs use snapshot ids, and never accept 400.
    ...(mode === 'negative' ? allowStatuses('include-path-regex = "^/v1/snapshots/"', [400]) : []),
    '',
  ].join('\n');
}
