/* The files of the release archive that `setup` installs. `build.ts` puts their content into the program. */
import { readFileSync } from 'node:fs';
import path from 'node:path';

const ARCHIVE = path.resolve(import.meta.dirname, '../../archive');

export const LAUNCHER = readFileSync(path.join(ARCHIVE, 'etcd-kloset'), 'utf8');
export const BACKUP_UNIT = readFileSync(path.join(ARCHIVE, 'systemd/etcd-backup.service'), 'utf8');
