"""The story that keep_data.py tells. Each workspace is named after the situation that it is left in."""

from . import backends, everyday, failures, flags, teams

CHAPTERS = (
    # A restore flags every workspace that exists.
    flags.restore,
    everyday.begin,
    everyday.history,
    everyday.overrides,
    everyday.pause,
    everyday.api_workspace,
    everyday.people,
    everyday.waiting,
    everyday.discovery,
    everyday.approval,
    everyday.undo,
    everyday.repair,
    everyday.trouble,
    flags.stops,
    flags.other_code,
    flags.destroys,
    flags.states,
    failures.doubt,
    failures.failed_steps,
    failures.refreshes,
    backends.http,
    backends.aws,
    teams.variables,
    failures.pull_requests,
    teams.review,
    everyday.freeze,
)
