"""A user's clone of a repository."""

import os

from .util import execute, write_files


class Clone:
    def __init__(self, directory, url, object_format: str = "sha1"):
        self.directory = write_files(directory, {})
        self.url = url
        self.git("init", "--quiet", "--initial-branch=main", f"--object-format={object_format}")

    def git(self, *arguments):
        env = {"PATH": os.environ["PATH"], "GIT_TERMINAL_PROMPT": "0"}
        identity = ("-c", "user.name=Test", "-c", "user.email=test@example.com")
        return execute("git", *identity, *arguments, cwd=self.directory, env=env).stdout.strip()

    def commit(self, files, message="Change the configuration"):
        write_files(self.directory, files)
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message", message)
        return self.git("rev-parse", "HEAD")

    def push(self, files, branch="main", message="Change the configuration"):
        """Commits, force-pushes to a branch or a full ref, and returns the hash."""
        sha = self.commit(files, message)
        ref = branch if branch.startswith("refs/") else f"refs/heads/{branch}"
        self.git("push", "--quiet", "--force", self.url, f"HEAD:{ref}")
        return sha

    def reset(self, branch="main"):
        """Continues from the remote's branch."""
        self.git("fetch", "--quiet", self.url, branch)
        self.git("reset", "--quiet", "--hard", "FETCH_HEAD")
        return self
