"""The story that keep_data.py tells. Each workspace is named after the situation that it is left in."""

from . import backends, everyday, failures, pauses, teams

CHAPTERS = (
    # A restore pauses every workspace that exists.
    pauses.restore,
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
    pauses.by_people,
    pauses.unseen,
    pauses.other_code,
    pauses.destroy,
    pauses.states,
    failures.failed_push,
    failures.failed_steps,
    failures.refreshes,
    backends.http,
    backends.aws,
    teams.variables,
    failures.pull_requests,
    teams.review,
    everyday.freeze,
)
