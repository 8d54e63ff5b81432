"""Which tests scripts/unit_share.py runs, and when it fails, with a fake GoogleTest program."""

import itertools
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "scripts"))
import unit_share  # noqa: E402

PROGRAM = r"""#!/bin/sh
case "$*" in
    *list_tests*=None) ;;
    *list_tests*) printf 'Running main()\nPlain.\n  Passes\n  Fails\nModes/Suite.\n  Passes/0  # GetParam() = 1\n' ;;
    *Hangs*) read -r _ <"$0.fifo" ;;
    *) echo "${1#*=}" >>"$0.ran"; [ "$1" != --gtest_filter=Plain.Fails ] ;;
esac
"""


class Share(unittest.TestCase):
    def setUp(self) -> None:
        self.program = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "fake_test")
        Path(self.program).write_text(PROGRAM)
        os.chmod(self.program, 0o755)

    def ran(self) -> list[str]:
        path = Path(self.program + ".ran")
        names = path.read_text().split()
        path.unlink()
        return names

    def share_of(self, commit: str) -> list[str]:
        """Each test takes ten seconds of the fake clock."""
        tests = [(self.program, f"Plain.Test{number}") for number in range(100)]
        self.assertEqual(unit_share.run_share(tests, commit, itertools.count(step=10).__next__), [])
        return self.ran()

    def test_the_commit_chooses_as_many_as_there_is_time_for(self) -> None:
        share = self.share_of("a")
        self.assertEqual(len(set(share)), 4)
        self.assertEqual(self.share_of("a"), share)
        self.assertNotEqual(self.share_of("b"), share)

    def test_a_failed_test_fails_the_run_and_is_named(self) -> None:
        done = subprocess.run([unit_share.__file__, self.program, "*"], capture_output=True, text=True, check=False)
        self.assertCountEqual(self.ran(), ["Plain.Passes", "Plain.Fails", "Modes/Suite.Passes/0"])
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"FAILED: {self.program} --gtest_filter=Plain.Fails", done.stdout)

    def test_filters_that_match_nothing_fail(self) -> None:
        done = subprocess.run([unit_share.__file__, self.program, "None"], capture_output=True, check=False)
        self.assertEqual(done.returncode, 2)

    def test_a_test_that_outlasts_the_limit_is_stopped(self) -> None:
        os.mkfifo(self.program + ".fifo")
        with mock.patch.object(unit_share, "LIMIT_SECONDS", 0):
            self.assertEqual(unit_share.run_share([(self.program, "Plain.Hangs")], "a", lambda: 0), [])


if __name__ == "__main__":
    unittest.main()
