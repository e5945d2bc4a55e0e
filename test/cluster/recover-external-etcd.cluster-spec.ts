import { cpSync } from 'node:fs';
import path from 'node:path';
import { requireEtcd } from '@etcd-kloset/testing';
import { expectTranscript } from '../e2e/support/transcript.ts';
import { readSheetCommands } from './support/chart-installation.ts';
import { installLikeKubespray, installWithExternalEtcd } from './support/external-etcd.ts';
import { type Host, Hosts } from './support/hosts.ts';
import { prepareRelease, runAsOperator, tryInTerminal, tryOnWorkstation } from './support/single-cluster.ts';
import { waitFor } from './support/wait.ts';
import { fillPlaceholders } from './support/workstation.ts';

const STORE = fillPlaceholders("--store 's3://etcd-backups/prod?region=eu-central-1'");

let hosts: Hosts;
let desk: Host;

beforeEach(async () => {
  hosts = await Hosts.create('3.5');
  ({ desk } = hosts);
  await desk.bootBlank();
  await prepareRelease({ hosts }, '--unpacked');
  await desk.sh('ln -s /share/etcd-kloset-*-linux-* /opt/etcd-kloset');
});
afterEach(() => hosts.remove());

async function boot(name: string): Promise<Host> {
  await hosts.host(name).bootBlank();
  return hosts.host(name);
}

async function readSecret(name = 'password'): Promise<string> {
  return atob(
    await waitFor('the Secret', () =>
      desk.sh(`kubectl get secret ${name} --ignore-not-found -o 'jsonpath={.data.value}'`),
    ),
  );
}

/** Returns a command of the recovery sheet. @param otherHosts replaces the options that name the hosts */
async function readFromSheet(step: number | 'rehearsal', otherHosts?: string): Promise<string> {
  const sheet = await desk.sh('sed s/ACCESS_KEY_FILE/hosts.json/ recovery-sheet-prod.txt');
  const command = step === 'rehearsal' ? sheet.split('\n').at(-1)! : readSheetCommands(sheet, step)[0]!;
  return `${otherHosts === undefined ? command : command.replace(/--ssh \S+( --api-servers \S+)?/, otherHosts)} --yes`;
}

it('protects a cluster with an external etcd, and reads its encrypted Secrets after the loss of all hosts', async () => {
  const [cp1, cp6, cp7] = await Promise.all([boot('cp1'), boot('cp6'), boot('cp7')]);
  await installWithExternalEtcd(desk, [cp6, cp7], cp1);

  const { code, stdout: withoutKeys } = await tryInTerminal(
    desk,
    `etcd-kloset setup --ssh cp7,cp6 ${STORE} --host-credentials hosts.json --yes`,
  );
  expect(code).toBe(1);
  expect(withoutKeys).toMatch(/warning +total loss +no backup has the keys of the encrypted Secrets/);
  expect(withoutKeys).toContain('no backup has that EncryptionConfiguration');
  expect((await cp6.trySh('etcd-kloset status --json')).stdout).toContain('host-files.missing');
  const complete = await runAsOperator(desk, 'etcd-kloset setup --ssh cp1,cp6,cp7 --yes');
  expect(complete.match(/ok +total loss/g)).toHaveLength(6);
  expect(complete).toContain('The cluster prod is backed up.');
  expectTranscript('docs/external-etcd.md', 'setup', complete);

  // A rollback and its undo stop and start the API server.
  const { stdout } = await tryOnWorkstation(
    hosts,
    `etcd-kloset show latest --json ${STORE} --key-file identity.txt`,
  );
  const { snapshot } = JSON.parse(stdout) as { snapshot: string };
  await desk.sh('kubectl create secret generic later --from-literal=value=later');
  expect(await runAsOperator(desk, `${await readFromSheet(2)} ${snapshot}`)).toMatch(/ok +api-server/);
  expect(await readSecret('later')).toBe('');
  expect(await cp7.sh('find /etc/kubernetes -name ca.key -o -name sa.key')).toBe('');
  expect((await tryOnWorkstation(hosts, await readFromSheet(3, '--ssh cp6,cp7'))).stderr).toContain(
    'Add --api-servers cp1',
  );
  await runAsOperator(desk, await readFromSheet(3));
  expect(await readSecret('later')).toBe('later');

  // The API server survives the etcd hosts, and gets the address of the new one.
  await Promise.all([cp6.powerOff(), cp7.powerOff()]);
  const cp8 = await boot('cp8');
  await runAsOperator(
    desk,
    `${await readFromSheet(2, '--ssh cp8 --api-servers cp1')} latest --drop-other-members`,
  );
  expect(await readSecret()).toBe('opensesame');
  await runAsOperator(desk, await readFromSheet(4, '--ssh cp1,cp8'));

  await Promise.all([boot('cp2'), boot('cp5'), boot('cp9')]);
  await runAsOperator(desk, await readFromSheet('rehearsal', '--ssh cp2'));
  await Promise.all([cp1.powerOff(), cp8.powerOff()]);
  const newHosts = '--ssh cp5,cp9 --api-servers cp2';
  const recover = `${await readFromSheet(2, newHosts)} --drop-other-members`;
  await runAsOperator(desk, `${recover}\n${await readFromSheet(3, newHosts)}\n${recover}`);
  expect(await readSecret()).toBe('opensesame');
  expect(await desk.sh('kubectl get nodes -l node-role.kubernetes.io/control-plane -o name')).toContain(
    'node/cp2',
  );
});

it("replaces a lost host of kubespray's layout, and the new host survives a reboot", async () => {
  cpSync(path.dirname((await requireEtcd('3.5')).etcd), path.join(hosts.share, 'etcd'), {
    recursive: true,
    dereference: true,
  });
  const installEtcd = 'install /share/etcd/etcd{,utl} /usr/local/bin/';
  const [cp1, cp2] = await Promise.all([boot('cp1'), boot('cp2')]);
  await cp1.sh(installEtcd);
  await installLikeKubespray(desk, cp1);
  const output = await runAsOperator(
    desk,
    `etcd-kloset setup --ssh cp1 ${STORE} --host-credentials hosts.json --yes`,
  );
  expect(output.match(/ok +total loss/g)).toHaveLength(6);
  await runAsOperator(desk, await readFromSheet('rehearsal', '--ssh cp2'));
  await cp1.powerOff();

  const recover = `${await readFromSheet(2, '--ssh cp2')} --drop-other-members`;
  expect((await tryOnWorkstation(hosts, recover)).stderr).toContain('it lacks /usr/local/bin/etcd');
  await cp2.sh(installEtcd);
  await runAsOperator(desk, recover);
  await cp2.powerOff();
  await cp2.powerOn();
  expect(await readSecret()).toBe('opensesame');
  expect(await runAsOperator(desk, await readFromSheet(4, '--ssh cp2'))).toContain(
    'The cluster prod is backed up.',
  );
});
