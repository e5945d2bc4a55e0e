import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { ApiProblem, bodyOf } from '@etcd-kloset/client';
import { NAMESPACE, planRunWithApi } from '@etcd-kloset/controller/testing';
import {
  describeWith,
  reserveFreePorts,
  type Reaper,
  requireEtcd,
  requireRedis,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runCommand } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';
import {
  type ArrangedScenario,
  arrangeScenarios,
  BUMP,
  type ExpectedPlan,
  GUESSED_TTL,
  KEYS_ONLY,
  LATER_USER_SCENARIO,
  NOT_BUMPED,
  type PlanRequest,
  SCENARIO_NAMES,
  USERS_RETURN,
} from './support/restore-scenarios.ts';
import { clientOf } from './support/services/api-calls.ts';
import { storeArguments } from './support/services/test-store.ts';
import { TestSystem } from './support/services/test-system.ts';
import { pollUntil } from '@etcd-kloset/timing';

type Expected = ArrangedScenario['expected'];
/** What an interface has shown. `text` is everything that a person would read. */
type Shown =
  | (Omit<ExpectedPlan, 'notes' | 'verification'> & { readonly verification: string; readonly text: string })
  | { readonly code: string | undefined; readonly message: string };

interface Interface {
  readonly plan: (request: PlanRequest) => Promise<Shown>;
  /** States how this interface differs from the table on purpose. */
  readonly adjust?: (expected: ExpectedPlan) => Expected;
}

interface CommandDocument {
  readonly revision: number;
  readonly restoredRevision: number;
  readonly verification: string;
  readonly warnings: readonly string[];
  /** The etcdutl commands for a snapshot file. */
  readonly next?: readonly string[];
}

const refuseMismatch = (expected: ExpectedPlan): Expected =>
  expected.verification === 'mismatch'
    ? { code: 'restore.not-equal', message: expected.warnings[0]! }
    : expected;

/** `recover` and `restore --data-dir` always bump the revision, and end a lease whose TTL is unknown. */
const adjustForRecovery = ({ bumpRevision, warnings, notes, ...expected }: ExpectedPlan): Expected => ({
  ...expected,
  bumpRevision: bumpRevision || BUMP,
  warnings: warnings.filter((each) => each !== NOT_BUMPED && each !== GUESSED_TTL),
  notes: [...notes, ...(warnings.includes(GUESSED_TTL) ? ['which removes 1 key ("/lock")'] : [])],
});

/** The warnings of a RestoreRun about its destination, which has no clients and is not registered. */
const ABOUT_DESTINATION = /^(no client is stopped|the live cluster cannot be asked for its users)/;

const folder = temporaryFolder();
const sshEnvironment = installFakeSsh(folder);

await describeWith(
  Promise.all([requireEtcd(), requireRedis()]),
  'the restore plan',
  ([tools, redisServer]) => {
    let reaper: Reaper;
    let host: SimulatedHost;
    let system: TestSystem;
    let scenarios: ReadonlyMap<string, ArrangedScenario>;

    beforeAll(async () => {
      reaper = startReaper(folder);
      const [clientPort, peerPort] = await reserveFreePorts(2);
      const member = { name: 'alone', clientPort: clientPort!, peerPort: peerPort! };
      const root = path.join(folder, 'host');
      mkdirSync(root);
      host = new SimulatedHost('systemd', root, member, `alone=http://127.0.0.1:${member.peerPort}`, {
        tools,
        reaper,
      });
      system = await TestSystem.start({ redisServer, stores: ['main'] });
      await host.put('started', 'yes');
      scenarios = await arrangeScenarios(
        system.stores['main']!,
        { endpoint: host.endpoint, tools },
        `${NAMESPACE}.`,
      );
      await system.run('api');
      // The API answers 503 until its first scan of the store has finished.
      const params = { path: { store: 'main' } };
      const isScanned = async (): Promise<boolean> =>
        (await clientOf(system).GET('/v1/stores/{store}', { params })).data?.scannedAt !== undefined;
      await pollUntil(isScanned, { intervalMs: 200 });
    }, 300_000);
    afterAll(async () => {
      await system.stop();
      await host.remove();
      reaper.cancelCleanup();
    });

    async function planWithCommand(
      [command, ...options]: readonly string[],
      { cluster, snapshot, revision, time }: PlanRequest,
      env?: NodeJS.ProcessEnv,
    ): Promise<Shown> {
      const { code, stdout, stderr } = await runCommand(
        [
          command!,
          snapshot,
          ...storeArguments(system.stores['main']!),
          `--cluster=${cluster}`,
          ...(revision === undefined ? [] : [`--revision=${revision}`]),
          ...(time === undefined ? [] : [`--time=${time}`]),
          ...options,
          '--json',
        ],
        env,
      );
      if (code !== 0) return { code: /"code":"(.*?)"/.exec(stdout + stderr)?.[1], message: stdout + stderr };
      const document = JSON.parse(stdout) as CommandDocument;
      for (const warning of document.warnings) expect(stderr.split(`warning: ${warning}`)).toHaveLength(2);
      const suggestedBump = Number(/--bump-revision=(\d+)/.exec(document.next?.join() ?? '')?.[1] ?? 0);
      const bumpRevision = document.restoredRevision - document.revision + suggestedBump;
      return { ...document, bumpRevision, text: stderr };
    }

    function toRefusal(error: unknown): Shown {
      if (!(error instanceof ApiProblem)) throw error;
      return { code: error.code, message: error.message };
    }

    const INTERFACES: Readonly<Record<string, Interface>> = {
      'restore --output': {
        plan: (request) =>
          planWithCommand(['restore', '--output', path.join(folder, `${request.cluster}.db`)], request),
      },
      'restore --data-dir': {
        adjust: adjustForRecovery,
        plan: (request) =>
          planWithCommand(
            ['restore', '--data-dir', path.join(folder, request.cluster), '--etcdutl', tools.etcdutl!],
            request,
          ),
      },
      recover: {
        adjust: adjustForRecovery,
        plan: (request) =>
          planWithCommand(['recover', '--dry-run', '--host-root', host.root], request, host.environment),
      },
      'recover --ssh': {
        adjust: adjustForRecovery,
        plan: (request) =>
          planWithCommand(
            ['recover', '--dry-run', '--ssh', 'host', '--host-root', '.'],
            request,
            sshEnvironment,
          ),
      },
      'the API': {
        plan: ({ snapshot, ...query }) =>
          bodyOf(
            clientOf(system).GET('/v1/snapshots/{snapshot}/restore-plan', {
              params: { path: { snapshot }, query: { ...query, bump: 'kubernetes' } },
            }),
          ).then((plan) => ({ ...plan, text: plan.notes.join('\n') }), toRefusal),
        adjust: refuseMismatch,
      },
      RestoreRun: {
        plan: (request) =>
          planRunWithApi(system.apiUrl, system.apiKey, request).then(({ point, warnings, summary }) => {
            for (const warning of warnings) expect(summary).toContain(warning);
            return {
              ...point,
              warnings: warnings.filter((each) => !ABOUT_DESTINATION.test(each)),
              text: summary,
            };
          }, toRefusal),
        // A RestoreRun always bumps the revision, and has a line of its own about the users.
        adjust: ({ bumpRevision, warnings, notes, ...expected }) =>
          refuseMismatch({
            ...expected,
            bumpRevision: bumpRevision || BUMP,
            warnings: warnings.filter((each) => each !== NOT_BUMPED && each !== USERS_RETURN),
            notes: [
              ...notes.filter((each) => each !== KEYS_ONLY),
              `authentication is ${warnings.includes(USERS_RETURN) ? 'on' : 'off'}`,
            ],
          }),
      },
    };

    it('is followed by a download, which has the users from before the restore point', async () => {
      const { snapshot, ...query } = scenarios.get(LATER_USER_SCENARIO)!.request;
      const { data, error } = await clientOf(system).GET('/v1/snapshots/{snapshot}/download', {
        params: { path: { snapshot }, query },
        parseAs: 'text',
      });
      expect(error).toBeUndefined();
      expect(data!.match(/operator|intruder/g)).toEqual(['operator', 'operator']);
    });

    describe.each(Object.entries(INTERFACES))('of %s', (_, { plan, adjust }) => {
      it.each(SCENARIO_NAMES)('agrees with the table for %s', async (name) => {
        const { request, expected: inTable } = scenarios.get(name)!;
        const expected = 'code' in inTable ? inTable : (adjust?.(inTable) ?? inTable);
        const containing = (text: string): unknown => expect.stringContaining(text);
        const shown = await plan(request);
        if ('code' in expected) {
          expect(shown).toEqual({ code: expected.code, message: containing(expected.message) });
        } else {
          const { notes, warnings, ...point } = expected;
          expect(shown).toMatchObject({ ...point, warnings: warnings.map(containing) });
          for (const note of notes) expect(shown).toHaveProperty('text', containing(note));
        }
      });
    });
  },
);
