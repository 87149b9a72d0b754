"""The files in docs/operations/eks.md."""

import base64
import re
from pathlib import Path

import pytest
import yaml

from harness.helm import digest, helm
from harness.util import execute, hcl_attributes, write_files

GUIDE = (Path(__file__).parent / "docs/operations/eks.md").read_text()
FILES = dict(re.findall(r"```\w+\n +# eks/(\S+)\n(.*?) +```", GUIDE, re.DOTALL))


def test_values(tmp_path):
    values = FILES["values.yaml"].replace("DIGEST", digest("token")).replace("BUCKET", "bucket")
    rendered = helm("template", "signalbox", "--namespace=signalbox", values=yaml.safe_load(values)).stdout
    objects = list(filter(None, yaml.safe_load_all(rendered)))
    accounts = [one["metadata"] for one in objects if one["kind"] == "ServiceAccount"]
    trusted = re.findall(r'namespace = "(.*)", account = "(.*)"', FILES["iam.tf"])
    assert {(one["namespace"], one["name"]) for one in accounts} == set(trusted)

    (secret,) = (one["data"] for one in objects if one["kind"] == "Secret")
    for name, data in secret.items():
        (tmp_path / name).write_bytes(base64.b64decode(data).replace(b"/etc/signalbox-secrets/", b""))
    key = execute("signalbox", "encryption", "key").stdout
    write_files(tmp_path, {"encryption/key": key, "database/url": "postgres://a:b@localhost/signalbox"})
    for address in ("127.0.0.1", "::1"):
        execute("env", f"POD_IP={address}", "signalbox", "config", "check", tmp_path / "signalbox.hcl")


@pytest.mark.slow
def test_aws_resources(tmp_path, terraform, moto):
    subnets = [subnet["SubnetId"] for subnet in moto.client("ec2").describe_subnets()["Subnets"]]
    role = "arn:aws:iam::123456789012:role/cluster"
    moto.client("eks").create_cluster(name="test", roleArn=role, resourcesVpcConfig={"subnetIds": subnets})
    variables = hcl_attributes({"cluster": "test", "private_subnets": subnets})
    root = write_files(tmp_path / "eks", FILES | {"aws.tf": moto.provider(), "terraform.tfvars": variables})
    terraform.env |= moto.env
    terraform(root, "init")
    terraform(root, "plan")
    targets = [f"-target=aws_iam_role_policy.{name}" for name in ("daemon", "runs")]
    targets += ["-target=aws_s3_bucket_server_side_encryption_configuration.this"]
    assert "7 added" in terraform(root, "apply", "-auto-approve", *targets).stdout
