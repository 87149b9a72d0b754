"""The AWS configuration in tests/real/reference, and everyday edits to it.

Call `prepare(moto, "dev")`, then apply `files(moto, "dev")`. To make an edit, call
`EDITS[name].prepare(moto, "dev")`, then plan `files(moto, "dev", name)`.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from .aws import Moto
from .util import write_files

SOURCE = Path(__file__).parent.parent / "reference"
ENVIRONMENTS = ("dev", "staging", "prod")
# Every sensitive value contains this.
SECRET_MARKER = "S3CRET"
VARIABLES = "terraform.tfvars"

# moto reports a launch template's own tags as a tag specification, which would be a perpetual diff.
_OVERRIDES = "".join(
    f'resource "aws_launch_template" "{name}" {{\n'
    "  lifecycle { ignore_changes = [tag_specifications] }\n}\n"
    for name in ("app", "worker")
)


@dataclass(frozen=True)
class Replace:
    """Replaces text that occurs exactly once in a file."""

    file: str
    old: str
    new: str
    environments: tuple[str, ...] = ENVIRONMENTS


@dataclass(frozen=True)
class Call:
    """A boto3 call. `{environment}` in a string argument stands for the environment's name."""

    service: str
    operation: str
    arguments: Mapping[str, object]

    def send(self, moto: Moto, environment: str) -> None:
        arguments = {
            name: value.format(environment=environment) if isinstance(value, str) else value
            for name, value in self.arguments.items()
        }
        getattr(moto.client(self.service), self.operation)(**arguments)


@dataclass(frozen=True)
class Edit:
    replacements: list[Replace] = field(default_factory=list)
    # Files to add or overwrite.
    files: Mapping[str, str] = field(default_factory=dict)
    # Changes made outside Terraform, and the calls that reverse them.
    calls: list[Call] = field(default_factory=list)
    undo: list[Call] = field(default_factory=list)
    plan_options: tuple[str, ...] = ()
    # The environments for which the edit is written.
    environments: tuple[str, ...] = ("dev",)
    tofu_only: bool = False

    def prepare(self, moto: Moto, environment: str) -> None:
        for call in self.calls:
            call.send(moto, environment)

    def restore(self, moto: Moto, environment: str) -> None:
        for call in self.undo:
            call.send(moto, environment)


def files(moto: Moto, environment: str, edit: str = "none") -> dict[str, str]:
    """A root module with its variables, as `{file name: text}`."""
    result = {path.name: path.read_text() for path in sorted(SOURCE.iterdir()) if path.is_file()}
    result[VARIABLES] = (SOURCE / "environments" / f"{environment}.tfvars").read_text()
    result["moto_override.tf"] = moto.provider() + _OVERRIDES
    for change in EDITS[edit].replacements:
        if environment in change.environments:
            matches = result[change.file].count(change.old)
            assert matches == 1, f"{edit}: {change.file} of {environment} has {change.old!r} {matches} times"
            result[change.file] = result[change.file].replace(change.old, change.new)
    return result | dict(EDITS[edit].files)


def without_endpoints(module: dict[str, str]) -> dict[str, str]:
    """Removes the provider's `endpoints` block from `files`, because it takes seconds to validate."""
    return module | {"moto_override.tf": re.sub("endpoints {.*", "", module["moto_override.tf"])}


def prepare(moto: Moto, environment: str) -> None:
    """Gives the buckets their default tags. Call it before the first apply.

    moto ignores the tags in CreateBucket, but keeps those of a deleted bucket of the same name.
    """
    s3 = moto.client("s3")
    tags = [{"Key": "Team", "Value": "platform"}, {"Key": "Environment", "Value": environment}]
    (buckets,) = re.findall(r"^buckets += (.*)", files(moto, environment)[VARIABLES], re.MULTILINE)
    for name in json.loads(buckets):
        bucket = f"acme-shop-{environment}-{name}"
        s3.create_bucket(Bucket=bucket)
        s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": tags})
        s3.delete_bucket(Bucket=bucket)


def write(directory: Path, moto: Moto, environment: str, edit: str = "none") -> Path:
    """Writes `files` to a directory, and returns it. Files that an earlier edit added remain."""
    return write_files(directory, files(moto, environment, edit))


def _before(file: str, anchor: str, text: str) -> Replace:
    return Replace(file, anchor, text + anchor)


def _ingress(description: str, port: int, cidr: str) -> str:
    return f"""\
  ingress {{
    description = "{description}"
    protocol    = "tcp"
    from_port   = {port}
    to_port     = {port}
    cidr_blocks = ["{cidr}"]
  }}

"""


def _retention(group: str, days: int) -> Call:
    return Call("logs", "put_retention_policy", {"logGroupName": group, "retentionInDays": days})


_TEAM = Replace("main.tf", '"platform"', '"payments"')
_SSH = _ingress("SSH from the VPN", 22, "10.200.0.0/24")
_EXPORTER = _ingress("Node exporter", 9100, "10.210.0.0/24")
_RENAME_AUDIT = Replace("audit.tf", '"audit"', '"audit_trail"')
_AUDIT_LOGS = "/shop/{environment}/audit"
_WORKER_LOGS = "/shop/{environment}/worker"
_LEGACY_LOGS = "/shop/{environment}/legacy"

_STATEMENT = """\
        Sid      = "Alerts"
        Effect   = "Allow"
        Action   = "sns:Publish"
        Resource = aws_sns_topic.alerts.arn
      },
      {
"""

_INDEX = """\
  attribute {
    name = "status"
    type = "S"
  }

  global_secondary_index {
    name            = "by-status"
    projection_type = "KEYS_ONLY"

    key_schema {
      attribute_name = "status"
      key_type       = "HASH"
    }
  }

"""

_ROUTE = """\
  route {
    cidr_block     = "192.0.2.0/24"
    nat_gateway_id = aws_nat_gateway.main.id
  }

"""

_REPORTS = """\
resource "aws_s3_bucket" "reports" {
  bucket = "acme-${local.name}-reports"
}

resource "aws_s3_bucket_versioning" "reports" {
  bucket = aws_s3_bucket.reports.id

  versioning_configuration {
    status = "Enabled"
  }
}

data "aws_iam_policy_document" "reports" {
  statement {
    actions   = ["s3:PutObject"]
    resources = ["${aws_s3_bucket.reports.arn}/*"]

    principals {
      type        = "AWS"
      identifiers = [aws_iam_role.worker.arn]
    }
  }
}

resource "aws_s3_bucket_policy" "reports" {
  bucket = aws_s3_bucket.reports.id
  policy = data.aws_iam_policy_document.reports.json
}
"""

_MOVED = """\
moved {
  from = aws_cloudwatch_log_group.audit
  to   = aws_cloudwatch_log_group.audit_trail
}
"""

_IMPORT = """\
import {
  to = aws_cloudwatch_log_group.legacy
  id = "/shop/${var.environment}/legacy"
}

resource "aws_cloudwatch_log_group" "legacy" {
  name = "/shop/${var.environment}/legacy"
}
"""

_REMOVED = """\
removed {
  from = aws_cloudwatch_log_group.audit

  lifecycle {
    destroy = false
  }
}
"""

_EPHEMERAL = """\
ephemeral "random_password" "session_key" {
  length = 32
}

resource "aws_ssm_parameter" "session_key" {
  name             = "/shop/${var.environment}/session-key"
  type             = "SecureString"
  value_wo         = "S3CRET-${ephemeral.random_password.session_key.result}"
  value_wo_version = 1
}
"""

_TAGS = {"Team": "platform", "Environment": "dev"}

EDITS: dict[str, Edit] = {
    "default-tag": Edit([_TEAM], environments=ENVIRONMENTS),
    "tag-and-open-database": Edit(
        [_TEAM, Replace(VARIABLES, "10.30.8.0/21", "0.0.0.0/0", ("prod",))], environments=ENVIRONMENTS
    ),
    "open-rule": Edit(
        [Replace(VARIABLES, "192.0.2.0/24", "0.0.0.0/0", ("staging", "prod"))], environments=ENVIRONMENTS
    ),
    "policy-action": Edit([Replace("iam.tf", "dynamodb:Query", "dynamodb:Scan")], environments=ENVIRONMENTS),
    "user-data": Edit(
        [Replace("user-data.sh.tftpl", "SHOP_THREADS=4", "SHOP_THREADS=8")], environments=ENVIRONMENTS
    ),
    "instance-type": Edit(
        [
            Replace(VARIABLES, "t3.small", "t3.medium", ("dev", "staging")),
            Replace(VARIABLES, "m6i.large", "m6i.xlarge", ("prod",)),
        ],
        environments=ENVIRONMENTS,
    ),
    "none": Edit(),
    # Sets are ordered by their elements' values, so these two rules change places.
    "two-cidrs": Edit(
        [
            Replace("security.tf", "10.200.0.0/24", "10.220.0.0/24"),
            Replace("security.tf", "10.210.0.0/24", "10.190.0.0/24"),
        ]
    ),
    "add-rule": Edit([_before("security.tf", _EXPORTER, _ingress("Admin console", 8443, "10.200.2.0/24"))]),
    "remove-rule": Edit([Replace("security.tf", _SSH, "")]),
    "swap-rule": Edit([Replace("security.tf", _SSH, _ingress("Tracing", 4317, "10.230.0.0/24"))]),
    "rule-port": Edit([Replace("security.tf", _SSH, _ingress("SSH from the VPN", 2222, "10.200.0.0/24"))]),
    "policy-add-statement": Edit([_before("iam.tf", '        Sid      = "DatabasePassword"', _STATEMENT)]),
    "policy-effect": Edit([Replace("iam.tf", 'Effect = "Deny"', 'Effect = "Allow"')]),
    "policy-deny-resource": Edit([Replace("iam.tf", "/taxes/*", "/taxes/2024/*")]),
    "policy-reorder": Edit(
        [
            Replace(
                "iam.tf",
                '"dynamodb:GetItem", "dynamodb:PutItem", "dynamodb:Query", "dynamodb:UpdateItem"',
                '"dynamodb:UpdateItem", "dynamodb:Query", "dynamodb:DeleteItem", '
                '"dynamodb:GetItem", "dynamodb:PutItem"',
            )
        ]
    ),
    "nested-block": Edit(
        [
            Replace("compute.tf", "volume_size = 50", "volume_size = 100"),
            Replace("compute.tf", "hop_limit = 1", "hop_limit = 2"),
        ]
    ),
    "lifecycle-rule": Edit([Replace("storage.tf", "days = 730", "days = 365")]),
    "dynamodb-index": Edit([_before("database.tf", "  global_secondary_index {", _INDEX)]),
    "add-route": Edit([_before("network.tf", '  tags = { Name = "${local.name}-private" }', _ROUTE)]),
    "add-bucket": Edit(files={"reports.tf": _REPORTS}),
    "remove-bucket": Edit([Replace(VARIABLES, '"assets", ', "")]),
    "replace-subnet": Edit([Replace(VARIABLES, ".11.0/24", ".15.0/24")]),
    "create-before-destroy": Edit([Replace("security.tf", "Queue workers", "Background workers")]),
    "rotate-secret": Edit([Replace(VARIABLES, '-first"', '-second"')]),
    "secret-in-user-data": Edit(
        [
            _before("user-data.sh.tftpl", "SHOP_THREADS", "SHOP_DATABASE_PASSWORD=${password}\n"),
            _before("compute.tf", '    service     = "app"', "    password    = var.database_password\n"),
            _before("compute.tf", '    service     = "worker"', "    password    = var.database_password\n"),
        ]
    ),
    "move": Edit([_RENAME_AUDIT], {"moved.tf": _MOVED}),
    "move-and-update": Edit([_RENAME_AUDIT, Replace("audit.tf", "400", "731")], {"moved.tf": _MOVED}),
    "forget": Edit(files={"audit.tf": _REMOVED}),
    "outputs": Edit(
        [
            _before("outputs.tf", 'output "vpc_id"', 'output "vpc_cidr" {\n  value = var.vpc_cidr\n}\n\n'),
            Replace("outputs.tf", "orders.name", "orders.arn"),
            Replace("outputs.tf", 'output "alerts_topic" {\n  value = aws_sns_topic.alerts.arn\n}\n\n', ""),
            _before("outputs.tf", "    worker =", "    audit  = aws_cloudwatch_log_group.audit.name\n"),
            Replace("outputs.tf", "@database/shop", "@database/orders"),
        ]
    ),
    "failed-check": Edit([Replace(VARIABLES, "log_retention_days = 14", "log_retention_days = 7")]),
    "deprecated-argument": Edit(
        [Replace("storage.tf", '-${each.key}"\n', '-${each.key}"\n\n  acceleration_status = "Enabled"\n')]
    ),
    "destroy": Edit(plan_options=("-destroy",)),
    "ephemeral": Edit(files={"session.tf": _EPHEMERAL}, tofu_only=True),
    "import": Edit(
        files={"legacy.tf": _IMPORT},
        calls=[Call("logs", "create_log_group", {"logGroupName": _LEGACY_LOGS, "tags": _TAGS})],
        undo=[Call("logs", "delete_log_group", {"logGroupName": _LEGACY_LOGS})],
    ),
    "drift-irrelevant": Edit(calls=[_retention(_AUDIT_LOGS, 30)], undo=[_retention(_AUDIT_LOGS, 400)]),
    "refresh-only": Edit(
        calls=[_retention(_AUDIT_LOGS, 30)],
        undo=[_retention(_AUDIT_LOGS, 400)],
        plan_options=("-refresh-only",),
    ),
    "drift-deleted": Edit(
        calls=[Call("logs", "delete_log_group", {"logGroupName": _WORKER_LOGS})],
        undo=[
            Call("logs", "create_log_group", {"logGroupName": _WORKER_LOGS, "tags": _TAGS}),
            _retention(_WORKER_LOGS, 14),
        ],
    ),
    # This must be last: a parameter's version cannot be restored.
    "drift-relevant": Edit(
        calls=[
            Call(
                "ssm",
                "put_parameter",
                {"Name": "/shop/{environment}/image", "Value": "ami-0a1b2c3d4e5f60002", "Overwrite": True},
            )
        ]
    ),
}
