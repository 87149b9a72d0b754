"""The search index, with each engine's plan files."""

import pytest

from harness.pages import page

MAIN = """
variable "key" {}
variable "pets" { default = 2 }
module "zoo" {
  source = "./zoo"
  pets   = var.pets
}
resource "terraform_data" "keyed" {
  for_each = toset([var.key])
  input    = "an-attribute-value"
}
"""
ZOO = 'variable "pets" {}\nresource "random_pet" "pet" { count = var.pets }\n'


def found(daemon, text):
    return [line for one in daemon.json("search", text)["workspaces"] for line in one["matches"]]


def check(daemon, engine, files):
    files = {"main.tf": MAIN, "zoo/main.tf": ZOO} | files
    source = daemon.workspace("app", files, terraform=engine.path, sensitive_variables={"key": "hunter2-key"})
    daemon.start()
    daemon.apply("app")
    engine(source, "init", "-backend=false")
    versions = engine.json(source, "version", "-json")
    ((provider, version),) = versions["provider_selections"].items()
    assert found(daemon, "hashicorp/random") == [f"provider {provider} {version}"]
    assert found(daemon, "engine") == [f"engine {engine.path.name} {versions['terraform_version']}"]
    assert found(daemon, "./zoo") == ["module zoo ./zoo"]
    assert [len(found(daemon, text)) for text in ("RANDOM_PET", "keyed", "hunter2", "attribute")] == [
        2,
        1,
        0,
        0,
    ]
    daemon.apply("app", "--var", "pets=1")
    assert found(daemon, "random_pet") == ["module.zoo.random_pet.pet[0]"]


def test_a_stored_state_is_searched(daemon, terraform):
    check(daemon, terraform, {})


def test_another_backend_is_searched(daemon, tofu, scratch):
    check(daemon, tofu, {"backend.tf": f'terraform {{\n backend "local" {{ path = "{scratch}/state" }}\n}}'})
    daemon.run("app", "--var", "pets=3").expect("Needs Confirmation").act("discard")
    assert len(found(daemon, "random_pet")) == 1
    shown = page(daemon, "workspaces/app/state")
    assert "2 resources" in shown
    assert "module.zoo.random_pet.pet[0]" in shown
    assert "hunter2" not in shown


@pytest.mark.slow
def test_every_engine_is_searched(daemon, engine):
    check(daemon, engine, {})
