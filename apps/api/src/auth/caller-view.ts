import { type Principal, listRoles } from '@etcd-kloset/platform';
import type * as z from 'zod';
import { type callerSchema } from '../contract/routes/service-info.ts';

export function toCallerView({
  name,
  role,
  clusters,
  keyPrefixes,
  showSecrets,
}: Principal): z.infer<typeof callerSchema> {
  const roles = listRoles({ role });
  return {
    name,
    role: roles[0]!,
    roles,
    clusters,
    showSecrets,
    keyPrefixes: keyPrefixes === undefined ? undefined : [...keyPrefixes],
  };
}
