import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/**
 * Installs an `ssh` that runs its command in `folder/DESTINATION`, for use with `--host-root .`. Real ssh, sudo and kubelets are tested
 * by `npm run test:cluster`.
 *
 * @returns the environment that has it on PATH
 */
export function installFakeSsh(folder: string): { PATH: string } {
  const bin = path.join(folder, 'bin');
  const ssh = `#!/bin/sh
# Like ssh with a RemoteCommand in its configuration.
case " $* " in *" RemoteCommand=none "*) ;; *) echo 'Cannot execute command-line and remote command.' >&2; exit 255 ;; esac
while [ "$1" != -- ]; do shift; done
cd "${folder}/$2" 2>/dev/null || { echo "ssh: connect to host $2 port 22: No route to host" >&2; exit 255; }
echo 'Welcome from a login script'
PATH="$PWD/bin:$PATH" exec sh -c "$3"
`;
  mkdirSync(bin);
  writeFileSync(path.join(bin, 'ssh'), ssh, { mode: 0o755 });
  writeFileSync(path.join(bin, 'sudo'), '#!/bin/sh\nshift; exec "$@"\n', { mode: 0o755 });
  return { PATH: `${bin}:/usr/bin:/bin` };
}
