"""What `just check` selects for a changed file."""

import shlex
import unittest

from changed import BLACKBOX, COVERAGE, REAL, ROOT, commands, packages

PACKAGES = packages()
CRATES = "cargo test --package=workspace-hack --package=repository-checks"
SUITE = "cargo test -p signalbox --test"


def selected(*changed, deleted=()):
    return [shlex.join(command) for command in commands(changed, deleted, PACKAGES)]


class Selection(unittest.TestCase):
    def test_a_page_needs_only_the_checks_of_the_manual(self):
        assert selected("docs/SUMMARY.md") == [CRATES]

    def test_a_crate_selects_its_own_tests_and_those_that_cover_it(self):
        assert selected("crates/watcher/src/lib.rs") == [
            f"{CRATES} --package=watcher",
            "cargo test -p engine --test history",
        ]
        assert selected("crates/forge-client/src/lib.rs")[1:] == [
            ".ci/tests/real -m 'not slow' test_comment_commands.py test_forges.py"
        ]
        assert selected("crates/web-ui/templates/run.html")[1:] == [".ci/tests/browser"]

    def test_a_test_file_selects_itself(self):
        files = ("blackbox/crash.rs", "extended/manage/audit.rs", "extended/tls.rs", "browser/forms.rs")
        files += ("real/test_lfs.py", "real/cluster/test_failover.py", "real/bench_vcs.py")
        assert selected(*(f"tests/{file}" for file in files))[1:] == [
            f"{SUITE} blackbox -- crash::",
            f"{SUITE} extended -- manage:: tls::",
            ".ci/tests/real -m 'not slow' test_lfs.py",
            ".ci/tests/cluster -m 'not slow' cluster/test_failover.py",
            ".ci/tests/browser forms::",
        ]

    def test_the_harness_selects_whole_suites(self):
        assert selected("tests/blackbox/support/world.rs", "tests/blackbox/crash.rs")[1:] == [
            f"{SUITE} blackbox --",
            f"{SUITE} extended --",
        ]

    def test_no_suite_runs_twice(self):
        files = ("crates/engine/src/lib.rs", "crates/lifecycle/src/lib.rs", "crates/signalbox/src/main.rs")
        assert len(selected(*files, "tests/blackbox/crash.rs")) == 1

    def test_a_deleted_file_selects_its_crate_but_not_itself(self):
        assert selected(deleted=["tests/real/test_gone.py", "crates/text/src/gone.rs"]) == [
            f"{CRATES} --package=text"
        ]

    def test_the_table_names_existing_files(self):
        for place, covering in COVERAGE.items():
            assert (ROOT / place).exists(), place
            for command, selector in covering:
                if command == REAL:
                    assert (ROOT / "tests/real" / selector).exists(), selector
                elif command == BLACKBOX and selector:
                    module = ROOT / "tests/blackbox" / selector.removesuffix("::")
                    assert module.is_dir() or module.with_suffix(".rs").exists(), selector
