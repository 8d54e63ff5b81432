"""Runs the redis-cli examples of README.md and docs/guide, and compares the replies with those that the pages show.

    guide_test.py TORC_SERVER [-k PAGE]

Each page gets fresh servers, and its examples run in order. guide_terminal.py says what an example may contain.
"""
import contextlib
import os
import sys
import time
import unittest

from harness.node import Workplace
from guide_examples import Example, read_examples
from guide_terminal import ROOT, Servers, Terminal

PAGES = [ROOT / "README.md", *sorted((ROOT / "docs" / "guide").glob("*.md"))]
# The pages tell the reader to wait for what INFO shows, so INFO is repeated for this long. Other commands run once.
INFO_PATIENCE_SECONDS = 30


class Pages(unittest.TestCase):
    binary = None

    def play(self, page):
        with Workplace("guide") as root, contextlib.ExitStack() as stack:
            terminal = Terminal(Servers(self.binary, root, stack))
            for example in read_examples(page.read_text()):
                output = terminal.run(example.command)
                deadline = time.monotonic() + INFO_PATIENCE_SECONDS
                while not example.matches(output) and " INFO " in example.command and time.monotonic() < deadline:
                    time.sleep(0.1)
                    output = terminal.run(example.command)
                self.assertTrue(example.matches(output), f"{page.relative_to(ROOT)}:{example.line}: {example.command}\n"
                                f"the page shows {example.shown}\nbut the output is {output.splitlines()}")


for each in PAGES:
    setattr(Pages, "test_" + each.stem.replace("-", "_"), lambda self, page=each: self.play(page))


class Reading(unittest.TestCase):
    def test_the_pages_have_examples(self):
        self.assertGreater(sum(len(read_examples(page.read_text())) for page in PAGES), 40)

    def test_commands_get_the_lines_below_them(self):
        page = "```sh\nmake\n```\n1. Step\n   ```console\n   $ redis-cli PING\n   PONG\n   $ export A=b\n   ```\nText"
        self.assertEqual(read_examples(page), [Example(6, "redis-cli PING", ["PONG"]), Example(8, "export A=b")])

    def test_nested_replies_keep_their_indentation(self):
        page = "  ```console\n  $ redis-cli EXEC\n  1) 1) a\n     2) b\n  ```"
        self.assertEqual(read_examples(page)[0].shown, ["1) 1) a", "   2) b"])

    def test_an_example_that_would_not_run_is_refused(self):
        for page in ("```sh\nredis-cli PING\n```", "    $ redis-cli PING", "```console\nredis-cli PING\n```"):
            self.assertRaises(ValueError, read_examples, page)

    def test_other_output_does_not_match(self):
        example = Example(1, "", ["(integer) 1", "offset:..."])
        self.assertTrue(example.matches("(integer) 1\r\noffset:12\r\n"))
        for output in ("(integer) 12\noffset:12", "(integer) 1", "(integer) 1\noffset:", "(integer) 1\noffset:1\nmore"):
            self.assertFalse(example.matches(output), output)


if __name__ == "__main__":
    Pages.binary = os.path.abspath(sys.argv.pop(1))
    unittest.main()
