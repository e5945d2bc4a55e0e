import { copyFileSync } from 'node:fs';
import path from 'node:path';
import { type Hosts } from './hosts.ts';
import { shareNode } from './share-node.ts';
import { waitFor } from './wait.ts';

/** Starts the registry on the workstation that all hosts use as their mirror. It has every image of the layers. */
export async function startRegistry({ desk, share }: Hosts): Promise<void> {
  await shareNode(share);
  copyFileSync(path.join(import.meta.dirname, 'registry-server.mjs'), path.join(share, 'registry.mjs'));
  await desk.sh(`for each in /opt/images/*.tar /opt/registry/*.tar; do
      folder=/var/registry/$(basename "$each"); mkdir -p "$folder"; tar -xf "$each" -C "$folder"
    done
    systemd-run --unit registry /share/bin/node /share/registry.mjs /var/registry/*`);
  await waitFor('the registry', () => desk.sh('curl -sS desk:5000'));
}
