import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { ApiProblem, bodyOf } from '@etcd-kloset/client';
import { NAMESPACE, planRunWithApi, toPermanentFailure } from '@etcd-kloset/controller/testing';
import {
  describeWith,
  isExtendedRun,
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

/** What an interface has shown. `text` is everything that a person would read. */
type Shown =
  | (Omit<ExpectedPlan, 'notes' | 'verification'> & { readonly verification: string; readonly text: string })
  | {
      readonly code: string | undefined;
      readonly message: string;
      readonly followOffer: () => Promise<Shown>;
    };

interface Interface {
  readonly plan: (request: PlanRequest) => Promise<Shown>;
  /** States how this interface differs from the table on purpose. */
  readonly adjust?: (expected: ExpectedPlan) => ExpectedPlan;
  /** The scenarios that run outside the extended campaign. Default: all. */
  readonly sample?: readonly string[];
}

interface CommandDocument {
  readonly revision: number;
  readonly restoredRevision: number;
  readonly verification: string;
  readonly warnings: readonly string[];
  /** The etcdutl commands for a snapshot file. */
  readonly next?: readonly string[];
}

/** `recover`, `restore --data-dir` and a RestoreRun always bump the revision, and end a lease whose TTL is unknown. */
const adjustForRecovery = ({ bumpRevision, warnings, notes, ...expected }: ExpectedPlan): ExpectedPlan => ({
  ...expected,
  bumpRevision: bumpRevision || BUMP,
  warnings: warnings.filter((each) => each !== NOT_BUMPED && each !== GUESSED_TTL),
  notes: [...notes, ...(warnings.includes(GUESSED_TTL) ? ['which removes 1 key ("/lock")'] : [])],
});

/** The warnings of a RestoreRun about its destination, which has no clients and is not registered. */
const ABOUT_DESTINATION = /^(no client is stopped|the live cluster cannot be asked for its users)/;

const folder = temporaryFolder();
const sshEnvironment = installFakeSsh(folder, ['host']);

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

    function planWithCommand(
      [command, ...options]: readonly string[],
      { cluster, snapshot, revision, time }: PlanRequest,
      env?: NodeJS.ProcessEnv,
    ): Promise<Shown> {
      return runPlanCommand(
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
    }

    async function runPlanCommand(words: readonly string[], env?: NodeJS.ProcessEnv): Promise<Shown> {
      const { code, stdout, stderr } = await runCommand(words, env);
      if (code !== 0) {
        const { error } = JSON.parse(stderr.trim().split('\n').at(-1)!) as {
          error: { code: string; message: string; advice: string };
        };
        const followOffer = (): Promise<Shown> =>
          runPlanCommand(/\n {2}etcd-kloset (.*)$/.exec(error.advice)![1]!.split(' '), env);
        return { code: error.code, message: error.message, followOffer };
      }
      const document = JSON.parse(stdout) as CommandDocument;
      for (const warning of document.warnings) expect(stderr.split(`warning: ${warning}`)).toHaveLength(2);
      const suggestedBump = Number(/--bump-revision=(\d+)/.exec(document.next?.join() ?? '')?.[1] ?? 0);
      const bumpRevision = document.restoredRevision - document.revision + suggestedBump;
      return { ...document, bumpRevision, text: stderr };
    }

    function toRefusal(error: unknown, followOffer: (problem: ApiProblem) => Promise<Shown>): Shown {
      if (!(error instanceof ApiProblem)) throw error;
      return { code: error.code, message: error.message, followOffer: () => followOffer(error) };
    }

    function planWithApi({ snapshot, ...query }: PlanRequest): Promise<Shown> {
      return bodyOf(
        clientOf(system).GET('/v1/snapshots/{snapshot}/restore-plan', {
          params: { path: { snapshot }, query: { ...query, bump: 'kubernetes' } },
        }),
      ).then(
        (plan) => ({ ...plan, text: plan.notes.join('\n') }),
        (error: unknown) =>
          toRefusal(error, ({ problem }) =>
            planWithApi({ cluster: query.cluster, ...problem!.restorePoint! }),
          ),
      );
    }

    function planWithRun(request: PlanRequest): Promise<Shown> {
      const followOffer = (problem: ApiProblem): Promise<Shown> => {
        const fields = toPermanentFailure(problem)!.message.matchAll(/from\.(\w+): ([\w-]+)/g);
        const from = Array.from(fields, ([, name, value]) => [
          name,
          name === 'revision' ? Number(value) : value,
        ]);
        return planWithRun({ cluster: request.cluster, ...Object.fromEntries(from) } as PlanRequest);
      };
      return planRunWithApi(system.apiUrl, system.apiKey, request).then(
        ({ point, warnings, summary }) => {
          for (const warning of warnings) expect(summary).toContain(warning);
          return {
            ...point,
            warnings: warnings.filter((each) => !ABOUT_DESTINATION.test(each)),
            text: summary,
          };
        },
        (error: unknown) => toRefusal(error, followOffer),
      );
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
        // The interface `recover` runs every scenario through the same planner.
        sample: [
          'a change log that has lost a segment',
          'an earlier revision, with a lease that has ended since',
        ],
        adjust: adjustForRecovery,
        plan: (request) =>
          planWithCommand(
            ['recover', '--dry-run', '--ssh', 'host', '--host-root', '.'],
            request,
            sshEnvironment,
          ),
      },
      'the API': { plan: planWithApi },
      RestoreRun: {
        plan: planWithRun,
        // A RestoreRun has a line of its own about the users.
        adjust: (inTable) => {
          const { warnings, notes, ...expected } = adjustForRecovery(inTable);
          return {
            ...expected,
            warnings: warnings.filter((each) => each !== USERS_RETURN),
            notes: [
              ...notes.filter((each) => each !== KEYS_ONLY),
              `authentication is ${warnings.includes(USERS_RETURN) ? 'on' : 'off'}`,
            ],
          };
        },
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

    it.each(SCENARIO_NAMES)('is followed by a download for %s', async (name) => {
      const {
        request: { snapshot, ...query },
        expected,
      } = scenarios.get(name)!;
      const { response, error } = await clientOf(system).GET('/v1/snapshots/{snapshot}/download', {
        params: { path: { snapshot }, query },
        parseAs: 'text',
      });
      expect(error?.code ?? response.headers.get('x-kloset-verification')).toBe(
        'code' in expected ? expected.code : expected.verification,
      );
    });

    describe.each(Object.entries(INTERFACES))('of %s', (_, { plan, adjust, sample = SCENARIO_NAMES }) => {
      it.each(isExtendedRun() ? SCENARIO_NAMES : sample)('agrees with the table for %s', async (name) => {
        const { request, expected: inTable } = scenarios.get(name)!;
        const containing = (text: string): unknown => expect.stringContaining(text);
        let shown = await plan(request);
        if ('code' in inTable)
          expect(shown).toMatchObject({ code: inTable.code, message: containing(inTable.message) });
        const planInTable = 'code' in inTable ? inTable.offered : inTable;
        if (planInTable !== undefined) {
          if ('code' in inTable && 'followOffer' in shown) shown = await shown.followOffer();
          const { notes, warnings, ...point } = adjust?.(planInTable) ?? planInTable;
          expect(shown).toMatchObject({ ...point, warnings: warnings.map(containing) });
          for (const note of notes) expect(shown).toHaveProperty('text', containing(note));
        }
      });
    });
  },
);
