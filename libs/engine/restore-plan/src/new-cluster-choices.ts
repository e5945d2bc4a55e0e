/* What `recover` and `restore --data-dir` do about revisions and leases when they create a cluster. */
import { type LeaseChoices } from './plan-leases.ts';
import { type RevisionBumpChoices } from './plan-revision-bump.ts';

/** A new cluster gets a revision bump and no expired leases, unless the choices or `--keep-leases` say otherwise. */
export function withNewClusterDefaults<Choices extends RevisionBumpChoices & LeaseChoices>(
  choices: Choices,
  keepsLeases = false,
): Choices {
  return {
    ...choices,
    markCompacted: choices.markCompacted ?? (choices.bumpRevision === undefined || undefined),
    endsLeases: choices.endsLeases ?? !keepsLeases,
  };
}
