"""Which results `scripts/test --full` keeps, and where it resumes, in a fake project."""

import os
import re
import signal
import tempfile
import unittest
from pathlib import Path

from fake_project import FakeProject

BOTH = ["first", "second"]


class Stages(unittest.TestCase):
    def setUp(self) -> None:
        self.project = FakeProject(Path(self.enterContext(tempfile.TemporaryDirectory())).resolve())

    def full(self, *arguments: str, status: int = 0) -> list[str]:
        ran = self.project.run("--full", *arguments)
        self.assertEqual(self.project.status, status, self.project.output)
        return ran

    def status(self, stage: str) -> str:
        self.assertEqual(self.project.run("--status", stage), [])
        line = " ".join(self.project.output.splitlines()[-1].split()[1:])
        self.assertEqual(self.project.status == 0, line.startswith("passed"), self.project.output)
        return line

    def interrupt_after(self, passes: int, stage: str) -> None:
        """The next test waits for a writer of the FIFO build/never."""
        os.mkfifo(self.project.root / "build/never")
        with self.project.start("--full", stage) as process:
            assert process.stdout
            for _ in range(passes):
                next(line for line in process.stdout if "Passed" in line)
            os.killpg(process.pid, signal.SIGKILL)
        for path in self.project.root.glob("build/during-*"):
            path.unlink()

    def test_a_result_survives_what_cannot_affect_it(self) -> None:
        self.assertEqual(self.full("processes"), BOTH)
        before = self.status("processes")
        for name in ("manual/unread.md", "README.md", "tests/cluster/ring_test.py", "tests/server/short_test.py"):
            self.project.append(name)
        self.project.replace("tests/CMakeLists.txt", "torc_test(NAME process.short",
                             "torc_test(NAME process.new COMMAND true)\ntorc_test(NAME process.short")
        self.assertEqual(self.status("processes"), before)
        self.assertEqual(self.full("processes"), [])
        self.assertEqual(self.full("--again", "processes"), BOTH)

    def test_a_changed_or_new_input_runs_the_tests_that_have_it(self) -> None:
        self.full("processes")
        for name, expected in [("src/main.cc", BOTH), ("unknown/new.txt", BOTH), ("tests/harness/node.py", BOTH),
                               ("tests/server/helper.py", BOTH), ("manual/read.md", ["first"]),
                               ("tests/server/second_test.py", ["second"])]:
            self.project.append(name)
            self.assertEqual(self.full("processes"), expected, name)

    def test_a_command_a_variable_and_a_deleted_file_are_inputs(self) -> None:
        self.full("processes")
        self.project.replace("tests/CMakeLists.txt", "py second", "py second --longer")
        self.assertEqual(self.full("processes"), ["second --longer"])
        (self.project.root / "manual/read.md").unlink()
        self.assertEqual(self.full("processes"), ["first"])
        self.project.environment["GTEST_FILTER"] = "One.*"
        self.assertRegex(self.status("processes"), "^not run")

    def test_the_version_of_a_package_that_a_wanted_one_needs_is_an_input(self) -> None:
        self.project.append("scripts/packages.txt", "compiler\n")
        self.project.append("build/bin/dpkg-query",
                            "#!/bin/sh\nprintf 'compiler\\t1\\tlibrary (>= 1)\\nlibrary\\t1\\t\\neditor\\t1\\t\\n'\n")
        self.project.environment["PATH"] = f"{self.project.root}/build/bin:{os.environ['PATH']}"
        before = self.status("clusters")
        self.project.replace("build/bin/dpkg-query", "editor\\t1", "editor\\t2")
        self.assertEqual(self.status("clusters"), before)
        self.project.replace("build/bin/dpkg-query", "library\\t1", "library\\t2")
        self.assertNotEqual(self.status("clusters"), before)

    def test_the_sources_headers_and_flags_of_a_program_are_inputs(self) -> None:
        self.project.append("tests/CMakeLists.txt", """enable_language(CXX)
            add_library(support STATIC a/support.cc)
            add_executable(a_test a/a_test.cc)
            target_link_libraries(a_test support)
            add_executable(b_test b/b_test.cc)
            torc_test(FULL NAME unit.a COMMAND a_test)
            """)
        for name, text in {"a/a_test.cc": "int main() {}", "a/support.cc": '#include "../b/shared.h"',
                           "b/shared.h": '#include "deep.h"', "b/deep.h": "", "b/b_test.cc": ""}.items():
            self.project.append("tests/" + name, text + "\n")
        self.full("models")
        self.project.append("tests/b/b_test.cc")
        self.project.append("tests/CMakeLists.txt", "target_compile_definitions(b_test PRIVATE OTHER)\n")
        seen = [self.status("models")]
        self.assertRegex(seen[0], "^passed")
        for name, text in [("a/a_test.cc", "\n"), ("b/deep.h", "\n"),
                           ("CMakeLists.txt", "target_compile_definitions(support PRIVATE OTHER)\n")]:
            self.project.append("tests/" + name, text)
            self.assertNotIn(status := self.status("models"), seen, name)
            seen.append(status)
        self.project.append("tests/a/a_test.cc", "#error broken\n")
        self.full("models", status=1)
        self.assertIn("FAILED in: models", self.project.output)

    def test_only_a_failed_test_runs_again(self) -> None:
        self.full("processes")
        self.project.append("build/during-first", "echo '1/2 Test #2: process.first ...   Passed 0.1 sec'; exit 1")
        self.assertEqual(self.full("--again", "processes", status=1), BOTH)
        self.assertRegex(self.status("processes"), "^FAILED 1 of 2 tests .* process.first$")
        (self.project.root / "build/during-first").unlink()
        self.assertEqual(self.full("processes"), ["first"])

    def test_an_interrupted_stage_resumes_with_the_seeds_that_are_left(self) -> None:
        self.project.append("build/during-vopr", '[ "$(wc -l <ran)" -le 2 ] || cat never')
        self.interrupt_after(2, "seeds")
        played = (self.project.root / "build/ran").read_text().splitlines()[:2]
        self.assertRegex(self.status("seeds"), "^partial 2 of 3 tests")
        self.project.append("manual/unread.md")
        played += self.full("seeds")
        ranges = [map(int, re.findall(r"(\d+)\.\.(\d+)", line)[0]) for line in played]
        seeds = sorted(seed for first, last in ranges for seed in range(first, last + 1))
        self.assertEqual(seeds, list(range(seeds[0], seeds[0] + 150)))
        self.project.append("src/main.cc")
        self.assertEqual(len(set(self.full("seeds")) - set(played)), 3)

    def test_each_shard_is_a_test(self) -> None:
        self.project.append("tests/CMakeLists.txt",
                            "torc_sharded_test(2 FULL NAME unit.a ENVIRONMENT A=a COMMAND ${here}/sim/vopr a)\n")
        self.project.append("build/during-a", '[ "$A$GTEST_TOTAL_SHARDS$GTEST_SHARD_INDEX" = a20 ]')
        self.assertEqual(self.full("models", status=1), ["a 0", "a 1"])
        self.assertEqual(self.full("models", status=1), ["a 1"])

    def test_a_result_is_not_kept_if_an_input_was_edited_meanwhile(self) -> None:
        self.project.append("build/during-first", "echo edited >../manual/read.md; : >../manual/read.md")
        self.full("processes", status=1)
        self.assertIn("manual/read.md changed meanwhile", self.project.output)
        self.assertRegex(self.status("processes"), "^partial 1 of 2 tests")

    def test_another_clone_resumes_with_the_shared_results(self) -> None:
        self.project.append("build/during-first", "exit 1")
        self.full("processes", status=1)
        self.project.run("--share")
        shared = (self.project.root / "scripts/tests-passed.txt").read_text()
        self.setUp()
        self.project.append("scripts/tests-passed.txt", shared)
        self.assertEqual(self.full("processes"), ["first"])
        self.project.append("build/during-second", "exit 1")
        self.assertEqual(self.full("--again", "processes", status=1), BOTH)
        self.assertRegex(self.status("processes"), "^FAILED 1 of 2 tests .* process.second$")

    def test_sharing_keeps_the_results_of_a_build_that_is_not_configured_here(self) -> None:
        self.project.append("scripts/tests-passed.txt", "arm64.unit.base key 1\nprocess.first outdated 1\n")
        self.project.run("--share")
        self.assertEqual((self.project.root / "scripts/tests-passed.txt").read_text(), "arm64.unit.base key 1\n")

    def test_a_row_that_matches_nothing_is_an_error(self) -> None:
        self.project.append("scripts/test-inputs.txt", "renamed manual/gone.md\n")
        self.full("clusters", status=1)
        self.assertIn("no file matches manual/gone.md", self.project.output)
        self.project.append("manual/gone.md")
        self.full("clusters", status=1)
        self.assertIn("no test matches renamed", self.project.output)

    def test_a_stage_without_tests_or_without_a_build_has_not_passed(self) -> None:
        self.full("helm", status=1)
        self.assertRegex(self.status("tsan"), "^not run")

    def test_the_default_run_keeps_nothing(self) -> None:
        for _ in range(2):
            self.assertEqual((self.project.run(), self.project.status), (["short"], 0))


if __name__ == "__main__":
    unittest.main()
