"""A local AWS, served by moto."""

import socket
import subprocess
import sys
import urllib.request

import boto3

from .util import hcl_attributes, unused_port, wait_for

REGION = "us-east-1"
STATE_BUCKET = "acme-terraform-state"


class Moto:
    MODULE = "moto.server"

    def __init__(self, log_file):
        self._port = unused_port()
        self.log_file = log_file
        self.url = f"http://127.0.0.1:{self._port}"
        self.env = {
            "AWS_ACCESS_KEY_ID": "testing",
            "AWS_SECRET_ACCESS_KEY": "testing",
            "AWS_REGION": REGION,
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_ENDPOINT_URL": self.url,
            "AWS_ENDPOINT_URL_STS": self.url,
            # S3 Control prefixes the endpoint's host with the account ID, so only a proxy reaches moto.
            "HTTP_PROXY": self.url,
            "HTTPS_PROXY": self.url,
        }
        with log_file.open("w") as log:
            command = [sys.executable, "-m", self.MODULE, "-H", "127.0.0.1", "-p", str(self._port)]
            self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log)
        wait_for("moto to start", self._is_listening)

    def _is_listening(self):
        assert self._process.poll() is None, f"moto exited:\n{self.log_file.read_text()}"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self._port)) == 0

    @property
    def pid(self) -> int:
        return self._process.pid

    def close(self):
        self._process.kill()
        self._process.communicate()

    def reset(self):
        """Deletes every resource, then creates the state bucket."""
        urllib.request.urlopen(f"{self.url}/moto-api/reset", data=b"").close()
        self.client("s3").create_bucket(Bucket=STATE_BUCKET)

    def client(self, service):
        return boto3.client(
            service,
            REGION,
            endpoint_url=self.url,
            aws_access_key_id="testing",
            aws_secret_access_key="testing",
        )

    def provider(self):
        """A `provider "aws"` block."""
        flags = ("skip_metadata_api_check", "skip_requesting_account_id", "s3_use_path_style")
        settings = hcl_attributes(dict.fromkeys(flags, True))
        return f'provider "aws" {{\n{settings}  endpoints {{ sts = "{self.url}" }}\n}}\n'

    def backend(self, **settings):
        """A `terraform` block with an s3 backend. It is partial unless given `bucket` and `key`."""
        flags = ("skip_metadata_api_check", "use_path_style", "use_lockfile")
        settings = dict.fromkeys(flags, True) | {"endpoints": {"sts": self.url}} | settings
        return s3_backend(settings)

    def legacy_backend(self):
        """A partial s3 backend for terraform before 1.6, which has other names for the arguments."""
        flags = dict.fromkeys(("skip_metadata_api_check", "force_path_style"), True)
        return s3_backend(flags | dict.fromkeys(("endpoint", "sts_endpoint", "iam_endpoint"), self.url))


def s3_backend(settings):
    return f'terraform {{\nbackend "s3" {{\n{hcl_attributes(settings)}}}\n}}\n'
