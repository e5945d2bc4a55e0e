"""Lets a new cluster answer 404 for a snapshot or problem that it does not have yet.

Schemathesis would otherwise conclude that the cluster itself was not created.
"""

import schemathesis
from schemathesis import Case, HookContext, Response
from schemathesis.core.failures import Failure
from schemathesis.openapi.checks import EnsureResourceAvailability

EXPECTED_ERROR_CODES = ("problem.not-found", "snapshot.not-found")


@schemathesis.hook
def filter_failure(context: HookContext, failure: Failure, case: Case, response: Response) -> bool:
    """Returns whether Schemathesis reports the failure."""
    if isinstance(failure, EnsureResourceAvailability) and failure.created_with == "POST /v1/clusters":
        return response.json().get("code") not in EXPECTED_ERROR_CODES
    return True
