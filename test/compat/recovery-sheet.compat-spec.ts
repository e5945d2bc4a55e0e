/* Protects a cluster with `setup`, loses everything but the recovery sheet and the keys, and follows the sheet. */
import { spawnSync } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import {
  copyFileSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import path from 'node:path';
import { formatShellCommand } from '@etcd-kloset/errors';
import {
  AzuriteServer,
  type Certificates,
  describeWith,
  makeCertificates,
  MinioServer,
  MotoServer,
  needs,
  type Reaper,
  requireAzurite,
  requireEtcd,
  requireMinio,
  requireMoto,
  requireSshd,
  run,
  SshServer,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { PROGRAM, runCommand, runJson } from '../e2e/support/command.ts';
import { eventually } from '../e2e/support/eventually.ts';
import { installFakeSsh } from '../e2e/support/hosts/fake-ssh.ts';
import { runShellInTerminal, TERMINAL } from '../e2e/support/terminal.ts';
import { type SheetHost, startEndpointHost, startKubeadmHost } from './support/sheet-hosts.ts';
import { startTlsProxy } from './support/tls-proxy.ts';

interface Stores {
  /** The options of `setup` that name the stores and the hosts' credentials. */
  readonly words: readonly string[];
  /** The values for the sheet's `export` lines. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** The credentials that the operator keeps apart from the sheet, by their paths in the home folder. */
  readonly files?: Readonly<Record<string, string>>;
  readonly loseFirstStore?: () => Promise<void>;
}

interface Row {
  readonly name: string;
  /** @param folder a place for the row's own files, which is not lost */
  readonly createStores: (folder: string) => Stores | Promise<Stores>;
  readonly etcd?: 'endpoint' | 'endpoint with TLS';
  /** Whether `setup` runs on the host, and not over ssh. */
  readonly isLocal?: boolean;
  /** Whether the row also tests that a later `setup` without options writes the same commands on the sheet. */
  readonly repeatsSetup?: boolean;
  readonly sheet: RegExp;
}

const testFolder = temporaryFolder();
const SHEET = 'recovery-sheet-prod.txt';
const REHEARSAL = needs(
  'root',
  TERMINAL,
  { program: 'ip' },
  {
    description: 'the permission to create namespaces',
    isMet: spawnSync('unshare', ['--net', '--pid', '--mount-proc', '--fork', 'true']).status === 0,
  },
);

await describeWith(
  Promise.all([requireEtcd(), requireMinio(), requireSshd(), requireAzurite(), requireMoto()]),
  'the recovery sheet of setup',
  ([tools, minioProgram, sshdProgram, azuriteProgram, motoProgram]) => {
    let reaper: Reaper;
    let minio: MinioServer;
    let certificates: Certificates;
    let cleanups: (() => unknown)[] = [];
    const stopAfterRow = <Server extends { stop: () => unknown }>(server: Server): Server => {
      cleanups.unshift(() => server.stop());
      return server;
    };

    /** @returns the file with the key, by its path in the home folder */
    async function createHostKey(policy: object): Promise<Record<string, string>> {
      const accessKey = `hosts-${randomBytes(4).toString('hex')}`;
      const { AWS_SECRET_ACCESS_KEY: secretKey } = await minio.addUser(accessKey, policy);
      return { 'desk/hosts.json': JSON.stringify({ accessKey, secretKey }) };
    }

    async function createFirstHostKey(store: string, ...words: string[]): Promise<Record<string, string>> {
      return createHostKey(
        await runJson(['setup', '--print-policy', '--store', store, ...words], minio.credentials),
      );
    }

    const ROWS: Row[] = [
      {
        name: 'S3 with Object Lock, whose server has an intermediate CA',
        async createStores() {
          await minio.makeBucket('locked', { objectLock: true });
          const { endpoint } = stopAfterRow(await startTlsProxy(minio.endpoint, certificates.server));
          const files = await createFirstHostKey(minio.url('locked', 'prod'));
          const store = `s3://locked/prod?endpoint=${endpoint}&ca-file=../ca.crt`;
          return {
            words: ['--store', store, '--host-credentials', 'hosts.json'],
            secrets: minio.credentials,
            files: { ...files, 'ca.crt': readFileSync(certificates.ca, 'utf8') },
          };
        },
        sheet: /credentials +an access key .*\/home\/ca.crt \(keep a copy/,
      },
      {
        name: 'SFTP',
        async createStores() {
          const { user, port, home, identityFile, knownHostsFile } = stopAfterRow(
            await SshServer.start(sshdProgram),
          );
          const store = `sftp://${user}@127.0.0.1:${port}${home}/prod?identity=~/nas/id&known-hosts=~/nas/hosts`;
          return {
            words: ['--store', store, '--host-credentials', 'hosts.key', '--allow-delete'],
            files: {
              'desk/hosts.key': readFileSync(identityFile, 'utf8'),
              'nas/id': readFileSync(identityFile, 'utf8'),
              'nas/hosts': readFileSync(knownHostsFile, 'utf8'),
            },
          };
        },
        repeatsSetup: true,
        sheet: /credentials +\/\S+\/nas\/id and \/\S+\/nas\/hosts /,
      },
      {
        name: 'Azure',
        async createStores() {
          const azurite = stopAfterRow(await AzuriteServer.start(azuriteProgram));
          await azurite.makeContainer('backups');
          return {
            words: [
              '--store',
              azurite.url('backups', 'prod'),
              '--host-credentials',
              'hosts.key',
              '--allow-delete',
            ],
            files: { 'desk/hosts.key': azurite.credentials.AZURE_STORAGE_KEY },
            secrets: { AZURE_STORAGE_KEY: azurite.credentials.AZURE_STORAGE_KEY },
          };
        },
        sheet: /export AZURE_STORAGE_KEY=…/,
      },
      {
        name: 'a folder',
        createStores: () => ({ words: ['--store', '../../disk/prod', '--allow-delete'] }),
        isLocal: true,
        sheet: /^4\. .* as root on each of them/m,
      },
      {
        name: 'a lost first store, and a cold second one',
        async createStores() {
          const moto = stopAfterRow(await MotoServer.start(motoProgram));
          await Promise.all([minio.makeBucket('first'), moto.makeBucket('archive')]);
          const [store, secondStore] = [minio.url('first', 'prod'), moto.url('archive', 'prod')];
          const files = await createFirstHostKey(store, '--allow-delete');
          return {
            words: [
              ...['--store', store, '--host-credentials', 'hosts.json', '--allow-delete'],
              ...['--second-store', `${secondStore}&profile=archive&chunk-class=GLACIER`],
              ...['--second-store-credentials', 'archive.env'],
            ],
            secrets: minio.credentials,
            files: {
              ...files,
              'desk/archive.env': 'AWS_ACCESS_KEY_ID=hosts\nAWS_SECRET_ACCESS_KEY=secret\n',
              '.aws/credentials': '[archive]\naws_access_key_id = archive\naws_secret_access_key = secret\n',
            },
            async loseFirstStore() {
              expect(await moto.request('GET', '/archive?list-type=2')).toContain('GLACIER');
              await minio.request('DELETE', '/first', '', { 'x-minio-force-delete': 'true' });
              await minio.makeBucket('first');
            },
          };
        },
        sheet: /second store +s3:\/\/archive\/prod[^]*usually readable in 3 to 5 hours/,
      },
      {
        name: 'an etcd that is known only by its endpoint, and has an intermediate CA',
        async createStores() {
          await minio.makeBucket('milvus', { objectLock: true });
          const store = minio.url('milvus', 'prod');
          return {
            words: ['--store', store, '--host-credentials', 'hosts.json'],
            secrets: minio.credentials,
            files: await createFirstHostKey(store),
          };
        },
        etcd: 'endpoint with TLS',
        sheet: /^2\. .*\n +etcd-kloset restore /m,
      },
      {
        name: 'an etcd that is known only by its endpoint, and a lost folder with a second one',
        createStores: (folder) => ({
          words: ['--store', `${folder}/disk/prod`, '--second-store', '../../copy', '--allow-delete'],
          loseFirstStore: () => rm(`${folder}/disk/prod`, { recursive: true }),
        }),
        etcd: 'endpoint',
        isLocal: true,
        repeatsSetup: true,
        sheet: /To recover sooner/,
      },
    ];

    beforeAll(async () => {
      reaper = startReaper(testFolder);
      minio = await MinioServer.start(minioProgram);
      certificates = await makeCertificates(path.join(testFolder, 'pki'), { intermediateCa: true });
    });
    afterEach(async () => {
      for (const cleanUp of cleanups) await cleanUp();
      cleanups = [];
    });
    afterAll(async () => {
      await minio.stop();
      reaper.cancelCleanup();
    });

    async function startHost({ etcd }: Row, root: string): Promise<SheetHost> {
      if (etcd === undefined) return startKubeadmHost({ root, tools, reaper });
      const tls =
        etcd === 'endpoint' ? undefined : { ...certificates, client: await certificates.client('root') };
      return startEndpointHost({ root, tools, reaper }, tls);
    }

    async function followSheet(row: Row, folder: string): Promise<void> {
      const [root, home, desk] = [`${folder}/cp1`, `${folder}/home`, `${folder}/home/desk`];
      const { words, secrets = {}, files = {}, loseFirstStore } = await row.createStores(folder);
      const { PATH } = installFakeSsh(folder);
      const launcher = `#!/bin/sh\nexec ${process.execPath} ${PROGRAM} "$@"\n`;
      writeFileSync(`${folder}/bin/etcd-kloset`, launcher, { mode: 0o755 });
      // The workstation has etcd's programs for `restore` and `drill`, and the spare host for the rehearsal.
      mkdirSync(`${folder}/SPARE/bin`, { recursive: true });
      for (const program of [tools.etcd, tools.etcdutl!])
        copyFileSync(program, path.join(folder, 'SPARE/bin', path.basename(program)));
      symlinkSync(root, path.join(folder, hostname()));
      const host = stopAfterRow(await startHost(row, root));

      const provideWorkstation = (keptFiles: Readonly<Record<string, string>>): void => {
        rmSync(home, { recursive: true, force: true });
        mkdirSync(desk, { recursive: true });
        for (const [name, text] of Object.entries({ ...files, ...keptFiles })) {
          mkdirSync(path.dirname(path.join(home, name)), { recursive: true });
          writeFileSync(path.join(home, name), text, { mode: 0o600 });
        }
      };
      /** Runs a line in a terminal. The operator types "yes" where a plan asks for it, and accepts every default. */
      const type = async (line: string, variables: Readonly<Record<string, string>>): Promise<string> => {
        const environment = {
          ...variables,
          HOME: home,
          XDG_STATE_HOME: `${home}/state`,
          PATH: `${root}/bin:${PATH}:${folder}/SPARE/bin`,
          AWS_EC2_METADATA_DISABLED: 'true',
          ETCD_KLOSET_HOST_ROOT: row.isLocal === true && !line.includes('--ssh') ? root : '.',
        };
        const answer = (output: string): string => (output.endsWith('yes: ') ? 'yes' : '');
        const { code, output } = await runShellInTerminal(`cd ${desk}; ${line}`, environment, answer, 400);
        for (const file of globSync(`${root}/run/*.pid`))
          reaper.killOnExit(Number(readFileSync(file, 'utf8')));
        expect(code === 0 ? '' : `${line}\n${output}`).toBe('');
        expect(output.match(/Type yes: /g)?.length ?? 0).toBeLessThanOrEqual(1);
        return output;
      };
      const hashKeys = async (): Promise<string> => {
        const { kvs } = JSON.parse(await host.etcdctl('get', '/', '--prefix', '-w', 'json')) as {
          kvs?: unknown;
        };
        return hash('sha256', JSON.stringify(kvs ?? []));
      };

      provideWorkstation({});
      await host.etcdctl('put', '/before-setup', '1');
      const target = row.isLocal === true ? [] : ['--ssh', 'cp1'];
      const setupOutput = await type(
        formatShellCommand([
          'etcd-kloset',
          'setup',
          ...target,
          ...words,
          ...host.setupWords,
          '--interval',
          '1s',
        ]),
        secrets,
      );
      const sheet = readFileSync(path.join(desk, SHEET), 'utf8');
      expect(sheet).toMatch(row.sheet);

      const onHost = {
        ETCD_KLOSET_HOST_CONFIG: `${root}/etc/etcd-kloset`,
        HOME: root,
        ...(row.etcd === undefined && { ETCD_KLOSET_ATTACH_ROOT: root }),
      };
      await host.etcdctl('put', '/before-backup', '2');
      await runJson(['backup'], onHost);
      await host.etcdctl('put', '/after-backup', '3');
      await eventually('the last write in the change log', 60_000, async () => {
        const get = ['get', 'latest', '/after-backup', '--time', 'now', '--key-file', `${desk}/identity.txt`];
        const { code, stderr } = await runCommand(get, onHost);
        return code === 0 ? undefined : stderr;
      });
      if (loseFirstStore !== undefined) {
        // A changed configuration makes the copy due, for which the next snapshot would otherwise wait an hour.
        utimesSync(`${root}/etc/etcd-kloset/setup.json`, new Date(), new Date());
        await run(`${root}/bin/systemctl`, ['start', 'etcd-kloset-maintenance.service']);
      }
      const hashBeforeLoss = await hashKeys();

      await host.replace();
      await loseFirstStore?.();
      // As `setup` advises, the hosts' next key has the policy that it has printed.
      const policy = /^\{"Version"[^]*?^\]\}/m.exec(setupOutput)?.[0];
      expect(policy !== undefined).toBe('desk/hosts.json' in files);
      provideWorkstation({
        'desk/identity.txt': readFileSync(`${desk}/identity.txt`, 'utf8'),
        ...(policy !== undefined && (await createHostKey(JSON.parse(policy) as object))),
      });

      const listCommands = (text: string): string[] => text.match(/(?<=^ {5})\S.*/gm) ?? [];
      const lostStoreSection = /^If the store is lost[^]*?\n\n/m.exec(sheet)?.[0] ?? '';
      const commands = [
        ...listCommands(lostStoreSection),
        ...listCommands(sheet.replace(lostStoreSection, '')),
      ];
      const exported: Record<string, string> = {};
      const undo = commands.find((command) => command.endsWith('--undo'));
      for (const command of commands.filter((each) => each !== undo)) {
        if (command.startsWith('export ')) {
          for (const [, name] of command.matchAll(/(\w+)=…/g)) exported[name!] = secrets[name!]!;
          continue;
        }
        expect(await type(command, exported)).not.toContain('s3:ListBucket');
        if (command.includes(' restore ')) await host.startOn!(`${desk}/etcd-restored`);
      }

      expect(await hashKeys()).toBe(hashBeforeLoss);
      const status = await type('etcd-kloset status --cluster prod --json 2>/dev/null', exported);
      expect((JSON.parse(status) as { problems: unknown }).problems).toEqual([]);

      if (row.repeatsSetup === true) {
        await type(`etcd-kloset setup ${target.join(' ')} --yes`, exported);
        expect(listCommands(readFileSync(path.join(desk, SHEET), 'utf8'))).toEqual(
          listCommands(
            sheet.replaceAll('hosts.json', 'ACCESS_KEY_FILE').replaceAll('hosts.key', 'CREDENTIALS_FILE'),
          ),
        );
      }
      if (undo !== undefined) {
        await type(undo, exported);
        expect(await hashKeys()).not.toBe(hashBeforeLoss);
      }
    }

    for (const [index, row] of ROWS.entries())
      REHEARSAL.it(`restores and protects the cluster with ${row.name}`, () => {
        const folder = path.join(testFolder, String(index));
        mkdirSync(folder);
        return followSheet(row, folder);
      });
  },
);
