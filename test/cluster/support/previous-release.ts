/* Puts the previous release on the test hosts, and checks that an upgrade keeps what that release has stored. */
import { readFileSync, renameSync } from 'node:fs';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';
import { buildEarlierRelease, EARLIER_NODE, PREVIOUS_RELEASE } from '../../compat/support/earlier-release.ts';
import { inRepository } from '../../shipping/support/repository.ts';
import { type Hosts } from './hosts.ts';
import { buildProductImage } from './images.ts';
import { copyDeploymentFiles, readCommands } from './workstation.ts';

export const UPGRADE_PAGE = 'docs/upgrading.md';

/** Does what a checkout of the new release and its installation do: files that git ignores stay. */
export const SWITCH_TO_NEW_RELEASE = `rm -r charts; cp -r --remove-destination /share/new-repository/. .
  ln -sf /share/etcd-kloset-*-linux-*/etcd-kloset /usr/local/bin/`;

export class PreviousRelease {
  readonly version: string;
  readonly #folder: string;

  private constructor(folder: string) {
    this.#folder = folder;
    ({ version: this.version } = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8')) as {
      version: string;
    });
  }

  /** Builds the release, and unpacks its archive in /share/previous. */
  static async build({ share }: Hosts): Promise<PreviousRelease> {
    const cwd = await buildEarlierRelease(PREVIOUS_RELEASE);
    if (cwd === undefined) throw new Error('The upgrade tests need the full Git history.');
    await run(EARLIER_NODE, ['apps/cli/build.ts'], { cwd });
    const options = ['--unpacked', '--cache', inRepository('.cache/bundle'), '--output', `${share}/previous`];
    await run(EARLIER_NODE, ['apps/cli/bundle.ts', ...options, process.arch], { cwd });
    return new PreviousRelease(cwd);
  }

  /** The shell blocks under a heading of that release's manual. */
  readCommands(page: string, heading: string): string[] {
    return readCommands(path.relative(inRepository(), path.join(this.#folder, page)), heading);
  }

  /** @returns the archive of the image `registry.example.net/etcd-kloset` */
  buildImage(hosts: Hosts): Promise<string> {
    return buildProductImage(
      hosts,
      `registry.example.net/etcd-kloset:${this.version}`,
      this.#folder,
      EARLIER_NODE,
    );
  }

  /** Gives a prepared workstation that release's files and program, until {@link SWITCH_TO_NEW_RELEASE}. */
  async useOnWorkstation({ desk, share }: Hosts): Promise<void> {
    const repository = path.join(share, 'repository');
    renameSync(repository, path.join(share, 'new-repository'));
    await copyDeploymentFiles(this.#folder, repository);
    await desk.sh('ln -sf /share/previous/*/etcd-kloset /usr/local/bin/');
  }
}

export interface RestoreRange {
  readonly cluster: string;
  readonly from: number;
  readonly to: number;
}

/** Runs the program with the options that name a store and its owner key. @returns its standard output */
type RunProgram = (words: string) => Promise<string>;

export async function listRestorePoints(runProgram: RunProgram): Promise<RestoreRange[]> {
  return JSON.parse(await runProgram('restore-points --json')) as RestoreRange[];
}

/** Retention may forget a snapshot whose revisions a later one has, so revisions are compared instead of snapshots. */
export async function expectRestorePointsKept(
  before: readonly RestoreRange[],
  runProgram: RunProgram,
): Promise<void> {
  expect(before).not.toEqual([]);
  const after = await listRestorePoints(runProgram);
  const isKept = ({ cluster, from, to }: RestoreRange): boolean =>
    after.some((range) => range.cluster === cluster && range.from <= from && range.to >= to);
  expect({ lost: before.filter((range) => !isKept(range)), after }).toEqual({ lost: [], after });
  for (const { cluster, to } of before)
    await runProgram(
      `restore latest --cluster ${cluster} --revision ${to} --output /tmp/${cluster}-${to}.db`,
    );
  expect(JSON.parse(await runProgram('check --read-data --json'))).toMatchObject({ sound: true });
}
