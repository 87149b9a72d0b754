"""PostgreSQL and MinIO on loopback. Both can be killed and started again on the same data."""

import itertools
import signal
import subprocess
import urllib.request
from pathlib import Path

import boto3

from .tools import TOOLS
from .util import TIMEOUT_SECONDS, execute, unused_port, wait_for

PASSWORD = "password-of-the-database"
SECRET_KEY = "secret-of-the-bucket"


class Server:
    def __init__(self, directory):
        directory.mkdir(parents=True, exist_ok=True)
        self.directory = directory
        self.port = unused_port()
        self.process = None

    def _start(self, command, is_ready, **options):
        if self.process:
            return
        with (self.directory / "log").open("a") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options
            )

        def check():
            assert self.process.poll() is None, (self.directory / "log").read_text()
            return is_ready()

        wait_for(f"{command[0]} to start", check)

    def _stop(self, how):
        if self.process:
            self.process.send_signal(how)
            self.process.wait(TIMEOUT_SECONDS)
            self.process = None


class Postgres(Server):
    """Its default collation is not by bytes, as on most servers."""

    BIN = TOOLS / "postgresql/bin"

    def __init__(self, directory, **settings):
        super().__init__(directory)
        self.settings = [f"--{name}={value}" for name, value in settings.items()]
        self.url = f"postgres://test:{PASSWORD}@127.0.0.1:{self.port}"
        self._names = (f"database_{number}" for number in itertools.count())
        (directory / "password").write_text(PASSWORD)
        execute(
            self.BIN / "initdb",
            *("-D", directory / "data", "-U", "test", "-E", "UTF8", "--no-sync"),
            *("-A", "scram-sha-256", "--pwfile", directory / "password"),
            *("--locale-provider=icu", "--icu-locale=en"),
        )
        self.start()

    def start(self):
        address = ["-h", "127.0.0.1", "-p", str(self.port)]
        self._start(
            [self.BIN / "postgres", "-D", self.directory / "data", "-k", "", *address, *self.settings],
            lambda: execute(self.BIN / "pg_isready", *address, status=None).returncode == 0,
        )

    def close(self):
        """Stops it without a checkpoint, so that the next start is a crash recovery."""
        self._stop(signal.SIGQUIT)

    def sql(self, statement, url=None):
        return execute(self.BIN / "psql", "-Atc", statement, url or f"{self.url}/postgres").stdout.strip()

    def database(self, copy_of=None):
        """Creates a database, and returns its URL."""
        name = next(self._names)
        self.sql(f"CREATE DATABASE {name} TEMPLATE {copy_of.rsplit('/')[-1] if copy_of else 'template1'}")
        return f"{self.url}/{name}"


class PgBouncer(Server):
    """With the default settings, which include session mode."""

    ROOT = TOOLS / "pgbouncer/usr"

    def __init__(self, directory: Path, postgres: Postgres) -> None:
        super().__init__(directory)
        (directory / "users").write_text(f'"test" "{PASSWORD}"\n')
        (directory / "ini").write_text(
            f"[databases]\n* = host=127.0.0.1 port={postgres.port}\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {self.port}\n"
            "unix_socket_dir =\nauth_file = users\n"
        )
        self._start(
            [self.ROOT / "sbin/pgbouncer", "ini"],
            lambda: "process up" in (directory / "log").read_text(),
            cwd=directory,
            env={"LD_LIBRARY_PATH": ":".join(map(str, self.ROOT.glob("lib/*")))},
        )

    def close(self) -> None:
        self._stop(signal.SIGKILL)


class Minio(Server):
    """Has the bucket `test`."""

    def __init__(self, directory, prefix=()):
        """`prefix` precedes the server's command."""
        super().__init__(directory)
        self.prefix = prefix
        self.url = f"http://127.0.0.1:{self.port}"
        self._prefixes = (f"prefix/{number}" for number in itertools.count())
        self.start()
        self.client = boto3.client(
            "s3",
            endpoint_url=self.url,
            region_name="us-east-1",
            aws_access_key_id="testkey",
            aws_secret_access_key=SECRET_KEY,
        )
        self.client.create_bucket(Bucket="test")

    def start(self):
        def is_ready():
            try:
                with urllib.request.urlopen(f"{self.url}/minio/health/cluster", timeout=TIMEOUT_SECONDS):
                    return True
            except OSError:
                return False

        env = dict.fromkeys(["MINIO_UPDATE", "MINIO_BROWSER", "MINIO_CALLHOME_ENABLE"], "off")
        env |= {"MINIO_ROOT_USER": "testkey", "MINIO_ROOT_PASSWORD": SECRET_KEY, "HOME": str(self.directory)}
        address = f"127.0.0.1:{self.port}"
        program = TOOLS / "minio-server/bin/minio"
        self._start(
            [*self.prefix, program, "server", "--quiet", "--address", address, self.directory / "data"],
            is_ready,
            env=env,
        )

    def close(self):
        self._stop(signal.SIGKILL)

    def bucket(self):
        """The settings of a `bucket` block with a new prefix."""
        url = f"s3://test/{next(self._prefixes)}"
        return {"url": url, "endpoint": self.url, "access_key": "testkey", "secret_key": SECRET_KEY}

    def objects(self, bucket, directory="blobs"):
        """The content of its blobs or apply markers, by key."""
        listed = self.client.list_objects_v2(Bucket="test", Prefix=bucket["url"].split("/", 3)[3] + "/")
        keys = [item["Key"] for item in listed.get("Contents", []) if f"/{directory}/" in item["Key"]]
        return {key: self.client.get_object(Bucket="test", Key=key)["Body"].read() for key in keys}
