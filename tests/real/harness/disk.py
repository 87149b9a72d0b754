"""Disks that fill up, become read-only, fail, or are lost with their machine.

A disk is a tmpfs in its own mount namespace, so a full disk affects every process, including Terraform. A
read-only mount affects new files of the daemon or agent and its executors. A preloaded library fails the
daemon's or agent's writes to open files, which needs a dynamically linked binary.
"""

import errno
import functools
import json
import os
import shutil
import signal
import subprocess
import sys
import uuid
from contextlib import suppress
from pathlib import Path

from .agent import Machine
from .daemon import Daemon
from .util import execute, wait_for

HERE = Path(__file__).parent
MS_RDONLY, MS_REMOUNT, MS_BIND, MNT_DETACH = 1, 32, 4096, 2
SIZE = 2 << 30
DISK_FAULTS = ["full", "read-only", "I/O errors"]


@functools.cache
def _library() -> Path:
    library = Path.home() / f"failing-writes-{os.getpid()}.so"
    execute("cc", "-shared", "-fPIC", "-o", library, HERE / "failing_writes.c")
    return library


class Disk:
    """Holds the data directory of a daemon or an agent that has not been started."""

    def __init__(self, owner: Daemon | Machine, mount_point: Path | None = None) -> None:
        """Several disks can have the same `mount_point`, as the agents of a pool should."""
        self._switch = owner.home.parent / "failing-writes"
        owner.data_dir = mount_point or owner.data_dir
        owner.data_dir.mkdir(parents=True, exist_ok=True)
        self._mount_point, self._is_read_only = str(owner.data_dir), False
        self._name = f"disk-{uuid.uuid4()}"
        command = [
            "unshare",
            "--map-current-user",
            "--keep-caps",
            "--mount",
            sys.executable,
            HERE / "mounter.py",
        ]
        self._holder = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._mount(self._name, 0, f"size={SIZE},mode=700")
        # Where the test finds the files.
        self.path = Path(f"/proc/{self._holder.pid}/root{self._mount_point}")
        owner.prefix += [
            *("nsenter", f"--target={self._holder.pid}", "--user", "--mount", "--preserve-credentials"),
            *("env", f"LD_PRELOAD={_library()}", f"FAILING_WRITES={self._switch}"),
        ]

    def _call(self, *call: str | int) -> None:
        print(json.dumps(call), file=self._holder.stdin, flush=True)
        if error := int(self._holder.stdout.readline()):
            raise OSError(error, f"{call}: {os.strerror(error)}")

    def _mount(self, source: str, flags: int, options: str = "") -> None:
        self._call("mount", source, self._mount_point, "tmpfs", flags, options)

    def inject(self, fault: str) -> None:
        """Begins one of `DISK_FAULTS`, which lasts until `repair`."""
        if fault == "full":
            wait_for("the disk to fill", self._fill)
            return
        error = {"read-only": errno.EROFS, "I/O errors": errno.EIO}[fault]
        self._switch.symlink_to(f"{self.path.stat().st_dev} {error}")
        if error == errno.EROFS:
            self._is_read_only = wait_for("a read-only mount", self._cover)

    def _fill(self) -> bool:
        # An apply would release this space. The disk fills again before Terraform can use it.
        (self.path / "reserve").unlink(missing_ok=True)
        try:
            self._mount("", MS_REMOUNT, f"size={shutil.disk_usage(self.path).used + (1 << 20)}")
            with (self.path / "filler").open("ab", buffering=0) as filler:
                while True:
                    filler.write(bytes(1 << 16))
        except OSError as error:
            # EINVAL: the files have outgrown the new size.
            if error.errno not in (errno.ENOSPC, errno.EINVAL):
                raise
            return error.errno == errno.ENOSPC

    def _cover(self) -> bool:
        """Adds a second mount, because one with files that are open for writing cannot become read-only."""
        self._mount(self._mount_point, MS_BIND)
        try:
            self._mount("", MS_REMOUNT | MS_BIND | MS_RDONLY)
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            return False
        return True

    def leave_free(self, size: int) -> None:
        self._mount("", MS_REMOUNT, f"size={shutil.disk_usage(self.path).used + size}")

    def repair(self) -> None:
        if self._is_read_only:
            self._mount("", MS_REMOUNT | MS_BIND)
            self._call("umount2", self._mount_point, MNT_DETACH)
            self._is_read_only = False
        self._switch.unlink(missing_ok=True)
        self._mount("", MS_REMOUNT, f"size={SIZE}")
        (self.path / "filler").unlink(missing_ok=True)

    def _signal_processes(self, number: int) -> bool:
        """Signals the processes that were started on this disk. Returns whether there are any."""
        found = False
        for pid in (int(path.name) for path in Path("/proc").glob("[0-9]*")):
            with suppress(OSError):
                if pid != self._holder.pid and self._name in Path(f"/proc/{pid}/mountinfo").read_text():
                    os.kill(pid, number)
                    found = True
        return found

    def lose_machine(self) -> None:
        """Kills every process at once, and leaves an empty disk for a replacement."""
        self._signal_processes(signal.SIGSTOP)
        wait_for("the machine's processes to end", lambda: not self._signal_processes(signal.SIGKILL))
        self.repair()
        self._call("umount2", self._mount_point, MNT_DETACH)
        self._mount(self._name, 0, f"size={SIZE},mode=700")

    def close(self) -> None:
        self._signal_processes(signal.SIGKILL)
        self._holder.communicate()
