"""Stand-ins for GitHub and GitLab with the repository `acme/infra`, which `git http-backend` serves.

Comments cite the documentation page, schema or source file that each behaviour follows.
"""

from .base import ACCOUNTS, FORK, PROJECT, SECRET, SERVER, TOKEN, Signature, Stub
from .github import GitHub
from .gitlab import GitLab, Pipeline

__all__ = [
    "ACCOUNTS",
    "FORK",
    "PROJECT",
    "SECRET",
    "SERVER",
    "TOKEN",
    "GitHub",
    "GitLab",
    "Pipeline",
    "Signature",
    "Stub",
]
