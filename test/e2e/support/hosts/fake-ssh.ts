import { hash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PROGRAM } from '../command.ts';

/**
 * Installs an `ssh` that runs its command in `folder/DESTINATION`, for use with `--host-root .`. Real ssh, sudo and kubelets are tested
 * by `npm run test:cluster`.
 *
 * @param hostsWithProgram the destinations that already have this build, as after an earlier `recover --ssh`. The others get a real
 *   copy, which takes several seconds.
 * @returns the environment that has it on PATH, and the compile cache for the agents
 */
export function installFakeSsh(
  folder: string,
  hostsWithProgram: readonly string[] = [],
): { PATH: string; NODE_COMPILE_CACHE: string } {
  const bin = path.join(folder, 'bin');
  const programs = path.join(bin, 'program');
  const ssh = `#!/bin/sh
# Like ssh with a RemoteCommand in its configuration.
case " $* " in *" RemoteCommand=none "*) ;; *) echo 'Cannot execute command-line and remote command.' >&2; exit 255 ;; esac
while [ "$1" != -- ]; do shift; done
cd "${folder}/$2" 2>/dev/null || { echo "ssh: connect to host $2 port 22: No route to host" >&2; exit 255; }
case " ${hostsWithProgram.join(' ')} " in *" $2 "*)
  [ -e var/lib/etcd-kloset/program ] || { mkdir -p -m 700 var/lib/etcd-kloset; ln -s "${programs}" var/lib/etcd-kloset; } ;;
esac
echo 'Welcome from a login script'
PATH="$PWD/bin:$PATH" exec sh -c "$3"
`;
  mkdirSync(bin);
  if (hostsWithProgram.length > 0) linkProgram(programs);
  writeFileSync(path.join(bin, 'ssh'), ssh, { mode: 0o755 });
  writeFileSync(path.join(bin, 'sudo'), '#!/bin/sh\nshift; exec "$@"\n', { mode: 0o755 });
  return { PATH: `${bin}:/usr/bin:/bin`, NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? '' };
}

/**
 * Lays out the build as `installProgram` does, but with symbolic links. Node resolves them, so the agents share the build's compile
 * cache. The folder's name is the digest of `prepareRunningProgramArchive`. If the two differ, the hosts get a real copy.
 */
function linkProgram(programs: string): void {
  const build = path.dirname(PROGRAM);
  const digest = (content: string | Buffer): string => hash('sha256', content).slice(0, 16);
  const scripts = readdirSync(build)
    .filter((name) => name.endsWith('.js'))
    .sort()
    .map((name) => readFileSync(path.join(build, name)));
  const name = digest(`${statSync(process.execPath).size}${digest(Buffer.concat(scripts))}`);
  const lib = path.join(programs, name, 'lib');
  mkdirSync(lib, { recursive: true });
  symlinkSync(process.execPath, path.join(lib, 'node'));
  symlinkSync(PROGRAM, path.join(lib, 'etcd-kloset.js'));
}
