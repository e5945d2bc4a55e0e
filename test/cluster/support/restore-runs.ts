import { parse } from 'yaml';
import { text } from '../../shipping/support/repository.ts';
import { APPLY_VALUES, WRITE_VALUES } from './chart-installation.ts';
import { type HostedEtcd, NAMESPACE } from './hosted-etcd.ts';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';
import { prepareForChart, readCommands, runInRepository } from './workstation.ts';

export const RESTORE_PAGE = 'docs/services/restore-run.md';

export interface RunStatus {
  readonly phase: string;
  readonly message: string;
  readonly outcome?: string;
  readonly finishedAt?: string;
  readonly downtimeSeconds?: number;
  readonly plan?: {
    readonly id: string;
    readonly summary: string;
    /** A refused run has none. */
    readonly point?: { readonly snapshot: string; readonly revision: number };
  };
  readonly safetyBackup?: { readonly snapshot: string; readonly pinnedUntil?: string };
  readonly approval?: { readonly by: string };
  readonly steps?: readonly {
    readonly name: string;
    readonly startedAt: string;
    readonly message?: string;
  }[];
  readonly error?: { readonly code: string; readonly message: string };
}

/**
 * Makes the controller kill itself as soon as Kubernetes has accepted any write of a restore, before it can read the response. The
 * loop restarts it without the kubelet's back-off.
 */
const KILL_AFTER_EACH_WRITE = `import { subscribe } from 'node:diagnostics_channel';
subscribe('http.client.response.finish', ({ request: { method, path }, response }) => {
  if (method === 'GET' || response.statusCode >= 300 || !path.startsWith('/api') || /dryRun|backuptargets|leases|selfsubjectreviews/.test(path)) return;
  console.log('killed after', method, path);
  process.kill(process.pid, 'SIGKILL');
});`;

/** Installs the chart as the manual says, with the controller and restores. */
export async function installWithRestores(cluster: TestCluster): Promise<void> {
  const sh = (script: string): Promise<string> => runInRepository(cluster.desk, script);
  await prepareForChart(cluster);
  await sh(
    `${WRITE_VALUES}kubectl create namespace etcd-kloset\n${readCommands(RESTORE_PAGE, 'Enable restores')[0]!}`,
  );
  const created = await sh('etcd-kloset services api-key --name controller --role admin');
  const [key, hash] = [/ek_controller_\S+/, /sha256:\w+/].map((pattern) => pattern.exec(created)![0]);
  await sh(
    `kubectl --namespace etcd-kloset create secret generic etcd-kloset-controller-key --from-literal=api-key=${key!}`,
  );
  const keys = [
    {
      name: 'controller',
      role: 'admin',
      hash,
      clusters: { 'etcd-kloset.io/declared-by': 'controller' },
    },
  ];
  const controller = {
    controller: { enabled: true },
    config: { api: { keys } },
  };
  await cluster.desk.writeFile('controller.json', JSON.stringify(controller));
  await cluster.desk.writeFile(
    'restores.json',
    JSON.stringify(parse(/```yaml\n([\s\S]*?)```/.exec(text(RESTORE_PAGE))![1]!)),
  );
  await sh(`${APPLY_VALUES.trim()} --timeout 10m --values ~/controller.json --values ~/restores.json`);
}

/** Replaces the controller's pod with one that is killed after each write. */
export async function killControllerAfterEachWrite(cluster: TestCluster): Promise<void> {
  const preload = `data:text/javascript,${encodeURIComponent(KILL_AFTER_EACH_WRITE)}`;
  const loop = [
    'sh',
    '-c',
    'trap exit TERM; while :; do node --import "$0" apps/controller/dist/main.js & wait; done',
    preload,
  ];
  const container = {
    name: 'controller',
    command: loop,
    livenessProbe: null,
    readinessProbe: null,
    startupProbe: null,
  };
  const patch = JSON.stringify({ spec: { template: { spec: { containers: [container] } } } });
  const kubectl = (words: string, input?: string): Promise<string> =>
    cluster.kubectl(`--namespace etcd-kloset ${words}`, input);
  await kubectl('patch deployment etcd-kloset-controller --patch "$(cat)"', patch);
  await waitFor('one controller', async () => {
    await kubectl('rollout status deployment etcd-kloset-controller --timeout=20s');
    return !(await kubectl('get pods -l app.kubernetes.io/component=controller -o name')).includes('\n');
  });
}

/** Creates and watches the RestoreRuns of the hosted control plane's namespace. */
export class RestoreRuns {
  readonly #cluster: TestCluster;
  readonly #hosted: HostedEtcd;

  constructor(cluster: TestCluster, hosted: HostedEtcd) {
    this.#cluster = cluster;
    this.#hosted = hosted;
  }

  /** Creates a run, and waits for its plan or its refusal. */
  async plan(name: string, from: object, into: object): Promise<RunStatus> {
    const spec = { from: { cluster: `${NAMESPACE}.etcd`, ...from }, into };
    await this.#hosted.apply({
      apiVersion: 'etcd-kloset.io/v1alpha1',
      kind: 'RestoreRun',
      metadata: { name },
      spec,
    });
    return this.waitUntil(name, ({ phase }) => phase !== 'Pending');
  }

  /** Runs the command that the plan ends with. */
  async approve({ plan, message }: RunStatus): Promise<void> {
    if (plan?.point === undefined) throw new Error(`There is no plan: ${message}`);
    await this.#cluster.desk.sh(plan.summary.split('To approve it:\n')[1]!);
  }

  finish(name: string): Promise<RunStatus> {
    return this.waitUntil(name, ({ finishedAt }) => finishedAt !== undefined);
  }

  /** Plans, approves and finishes a run, and prints how it went. */
  async restore(name: string, from: object, into: object = { statefulSet: 'etcd' }): Promise<RunStatus> {
    await this.approve(await this.plan(name, from, into));
    const status = await this.finish(name);
    process.stderr.write(`${status.plan!.summary}${await this.describeSteps(name)}\n${status.message}\n`);
    return status;
  }

  /** Lists the duration and the result of each step, from the controller's log. */
  async describeSteps(name: string): Promise<string> {
    const log = await this.#cluster.kubectl('-n etcd-kloset logs deployment/etcd-kloset-controller');
    return log
      .split('\n')
      .filter((line) => line.includes(`"${NAMESPACE}/${name}"`) && line.includes('"step"'))
      .map(
        (line) =>
          (JSON.parse(line) as { step: Record<'name' | 'startedAt' | 'finishedAt' | 'message', string> })
            .step,
      )
      .map(
        (step) =>
          `${step.name} ${((Date.parse(step.finishedAt) - Date.parse(step.startedAt)) / 1000).toFixed(1)} s ${step.message}`,
      )
      .join('\n');
  }

  /** Holds runs in the step VerifyCluster, by denying the pod of its Job. @returns a function that ends this */
  async blockVerification(): Promise<() => Promise<unknown>> {
    const metadata = { name: 'no-verification' };
    const apiVersion = 'admissionregistration.k8s.io/v1';
    const resourceRules = [
      { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
    ];
    const validations = [{ expression: "!object.metadata.name.contains('-verify-')" }];
    await this.#hosted.apply(
      {
        apiVersion,
        kind: 'ValidatingAdmissionPolicy',
        metadata,
        spec: { matchConstraints: { resourceRules }, validations },
      },
      {
        apiVersion,
        kind: 'ValidatingAdmissionPolicyBinding',
        metadata,
        spec: { policyName: metadata.name, validationActions: ['Deny'] },
      },
    );
    return () => this.#hosted.kubectl(`delete validatingadmissionpolicybinding ${metadata.name}`);
  }

  reach(name: string, step: string): Promise<RunStatus> {
    return this.waitUntil(name, ({ steps }) => steps?.at(-1)?.name === step);
  }

  /** Waits for as long as the run keeps reaching new steps. */
  async waitUntil(name: string, isReached: (status: RunStatus) => boolean): Promise<RunStatus> {
    for (let step: string | undefined; ;) {
      const status = await waitFor(
        `the RestoreRun ${name}`,
        async () => {
          const current = JSON.parse(
            await this.#hosted.kubectl(`get restorerun ${name} -o 'jsonpath={.status}'`),
          ) as RunStatus;
          if (isReached(current) || current.finishedAt !== undefined || current.steps?.at(-1)?.name !== step)
            return current;
          throw new Error(current.message);
        },
        1000,
      );
      if (isReached(status)) return status;
      if (status.finishedAt !== undefined)
        throw new Error(`The RestoreRun ${name} ended early: ${status.message}`);
      step = status.steps?.at(-1)?.name;
    }
  }
}
