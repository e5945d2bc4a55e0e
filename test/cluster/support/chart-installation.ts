/* The installation of the manual's chart page, from which the disaster scenarios start. */
import { parse, stringify } from 'yaml';
import { type ManualValues } from '../../shipping/support/manual-values.ts';
import { text } from '../../shipping/support/repository.ts';
import { type Host, type ShellResult } from './hosts.ts';
import { type TestCluster } from './test-cluster.ts';
import { readCommands, runInRepository } from './workstation.ts';

const PAGE = 'docs/services/kubernetes.md';
export const WRITE_VALUES = readCommands(PAGE, 'Write the values').join('');
export const [APPLY_VALUES] = readCommands(PAGE, 'Install with Helm') as [string];
const [test] = readCommands(PAGE, 'Test the installation');
const readManagementCommands = (): string[] =>
  readCommands('docs/services/management-cluster.md', 'Join it to the fleet');

/** The first values under a heading of the chart's page. */
export function readChartValues(heading: string): object {
  return parse(
    /```yaml\n([^]*?)```/.exec(text('docs/services/chart.md').split(`## ${heading}\n`)[1]!)![1]!,
  ) as object;
}

/** Edits the values file, as the manual asks its reader to. */
export async function editValues(
  { desk }: TestCluster,
  edit: (values: ManualValues) => object,
): Promise<void> {
  const values = parse(await desk.sh('cat etcd-kloset-values.yaml')) as ManualValues;
  await desk.writeFile('etcd-kloset-values.yaml', stringify(edit(values)));
}

/**
 * Adds the management cluster's own join key to the values file.
 *
 * @param settings changes to the printed entry
 */
export async function addManagementKey(cluster: TestCluster, settings: object = {}): Promise<void> {
  const entry = JSON.parse(await runInRepository(cluster.desk, readManagementCommands()[0]!)) as object;
  await editValues(cluster, (values) => {
    const { joinKeys } = values.config.api;
    joinKeys.push({ ...entry, ca: joinKeys[0]!['ca'], ...settings });
    return values;
  });
}

/** Joins the cluster in which the chart runs, after {@link addManagementKey} and the Helm command. */
export async function joinManagementCluster({ desk }: TestCluster, name = 'management'): Promise<void> {
  await runInRepository(desk, readManagementCommands()[1]!.replace('cluster=management', `cluster=${name}`));
}

/**
 * Installs the chart and joins its cluster as printed, but with a shorter interval of continuous backup.
 *
 * @param node the node for all pods
 * @returns the recovery sheet that `helm test` printed
 */
export async function installChart(cluster: TestCluster, node: string): Promise<string> {
  await runInRepository(cluster.desk, WRITE_VALUES);
  await addManagementKey(cluster, { follow: '10s' });
  // Cordoning the other nodes is unreliable, because the scheduler's view of them is stale after the API servers restart.
  await editValues(cluster, (values) => ({ ...values, nodeSelector: { 'kubernetes.io/hostname': node } }));
  await runInRepository(cluster.desk, APPLY_VALUES);
  await joinManagementCluster(cluster);
  return /^Recovery sheet[^]*--rehearse.*$/m.exec(await runHelmTest(cluster))![0];
}

/** Runs `helm test`, which fails unless it notifies Slack, and takes a verified backup of a cluster that has joined. */
export function runHelmTest({ desk }: TestCluster): Promise<string> {
  return runInRepository(
    desk,
    `${test!.trim()} >~/helm-test.log || { cat ~/helm-test.log >&2; exit 1; }; cat ~/helm-test.log`,
  );
}

/** Calls the installed API with the admin key. */
export async function callApi<Body>({ desk }: TestCluster, method: string, route: string): Promise<Body> {
  const body = await desk.sh(`get() { kubectl --request-timeout=10s -n etcd-kloset get "$@"; }
    address=$(get pods -l app.kubernetes.io/component=api -o 'jsonpath={.items[0].status.podIP}')
    key=$(get secret etcd-kloset-api-keys -o 'jsonpath={.data.admin-key}' | base64 -d)
    curl -fsS -m 20 -X ${method} -H "Authorization: Bearer $key" "http://$address:8080${route}"`);
  return JSON.parse(body) as Body;
}

/** The texts of each message that Slack has received, one per line. */
export async function readSlackMessages({ desk }: TestCluster): Promise<string[]> {
  const listTexts = (value: unknown): string[] =>
    typeof value === 'object' && value !== null ? Object.values(value).flatMap(listTexts) : [String(value)];
  return (await desk.sh('cat slack.jsonl'))
    .split('\n')
    .filter((line) => line.includes('"blocks"'))
    .map((line) => listTexts(JSON.parse(line)).join('\n').replaceAll('&amp;', '&'));
}

/** The command of a recovery sheet that installs the program from a release archive. */
export function readSheetInstallCommand(sheet: string): string {
  return /^ +\.tar\.gz +(.*)/m.exec(sheet)![1]!;
}

/** The commands of a numbered step of a recovery sheet. */
export function readSheetCommands(sheet: string, step: number): string[] {
  const lines = sheet.split(/^\d\. .*\n/m)[step]!.split('\n');
  const end = lines.findIndex((line) => !line.startsWith('     '));
  return lines.slice(0, end === -1 ? undefined : end).map((line) => line.trim());
}

/**
 * Runs a script in a terminal, and types an answer whenever its output ends with one of the questions. The result's
 * `stdout` is the whole transcript. An unexpected question ends in a timeout. No line is wrapped.
 */
export async function runInTerminal(
  host: Host,
  script: string,
  answers: Readonly<Record<string, string>>,
): Promise<ShellResult> {
  await host.writeFile('/root/typed.sh', script);
  const cases = Object.entries(answers).map(
    ([question, answer]) => `*'${question}') echo '${answer}' >&3; sleep 2 ;;`,
  );
  return host.trySh(`rm -f keyboard; mkfifo keyboard; : >screen
    TERM=dumb COLUMNS=5000 timeout 600 script -qefc 'bash -e /root/typed.sh' /dev/null <keyboard >screen & pid=$!; exec 3>keyboard
    while kill -0 $pid 2>/dev/null; do case $(tail -n 1 screen | tail -c 80) in ${cases.join(' ')} esac; sleep 0.2; done
    wait $pid; code=$?; tr -d '\\r' <screen; exit $code`);
}
