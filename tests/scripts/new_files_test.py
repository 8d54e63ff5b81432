"""Which files scripts/new_files.py gives to the linters, in a tree without git history."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "scripts" / "new_files.py"


def new_sources(exempt, present):
    """The exit code, the C++ files printed, and the errors."""
    with tempfile.TemporaryDirectory() as root:
        for name in [*present, "scripts/lint-exempt.txt"]:
            path = pathlib.Path(root, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text("# a comment\n" + "\n".join(exempt))
        done = subprocess.run([sys.executable, SCRIPT], cwd=root, capture_output=True, text=True, check=False)
    return done.returncode, [name for name in done.stdout.split() if name.endswith(".cc")], done.stderr


class NewFiles(unittest.TestCase):
    def test_listed_and_generated_files_are_left_out(self):
        present = ["src/old.cc", "src/new.cc", "build/made.cc", "tests/data/kept.cc", "tests/node_modules/theirs.cc"]
        self.assertEqual(new_sources(["src/old.cc"], present), (0, ["src/new.cc", "tests/data/kept.cc"], ""))

    def test_a_moved_file_stays_exempt(self):
        self.assertEqual(new_sources(["src/a/old.cc"], ["src/a/b/old.cc", "tests/old.cc"]), (0, ["tests/old.cc"], ""))

    def test_a_namesake_of_a_file_that_stayed_is_checked(self):
        self.assertEqual(new_sources(["src/a/old.cc"], ["src/a/old.cc", "src/b/old.cc"]), (0, ["src/b/old.cc"], ""))

    def test_a_file_that_is_gone_or_ambiguous_fails(self):
        for present in (["src/other.cc"], ["src/b/old.cc", "src/c/old.cc"]):
            status, _, errors = new_sources(["src/a/old.cc"], present)
            self.assertEqual(status, 1)
            self.assertIn("src/a/old.cc, which is gone", errors)


if __name__ == "__main__":
    unittest.main()
