"""Scripts stay within their memory, as the process's allocator sees it.

    script_limits_test.py path/to/torc-server [test names ...]
"""

import os
import sys
import unittest

from harness.cases import TextServerCase
from harness.node import figure
from harness.wait import wait_for

MB = 1 << 20


class ScriptLimitsTest(TextServerCase):
    def serve(self, *arguments):
        self.start("--io-threads", "2", *arguments, probe="DBSIZE")
        return self.connect()

    def test_an_error_for_lack_of_memory_frees_the_reply_of_the_command(self):
        client = self.serve("--script-memory-limit", "4mb")
        client("SET", "large", b"x" * (8 * MB))
        script = "return #redis.call('get', 'large')"
        client("EVAL", script, 0)
        before = figure(self.node, "used_memory")
        for _ in range(20):
            self.assertIn("not enough memory", client("EVAL", script, 0))
        wait_for("the memory is freed", lambda: figure(self.node, "used_memory") < before + 40 * MB, 5)

    def test_distinct_scripts_evict_no_keys(self):
        client = self.serve("--maxmemory", "50mb", "--maxmemory-policy", "allkeys-lru")
        client("MSET", *(word for i in range(10000) for word in (f"key:{i}", "v" * 100)))
        for count, size in ((10000, 4000), (200, 300000)):
            for i in range(count):
                self.assertEqual(client("EVAL", f"return #'{i:0{size}}'", 0), size)
        self.assertEqual(client("DBSIZE"), 10000)
        self.assertEqual(client("SET", "another", "v"), "+OK")

    def test_json_of_a_string_whose_worst_case_size_overflows_an_int(self):
        client = self.serve("--script-memory-limit", "2gb")
        script = "return #cjson.encode(('x'):rep(1e6):rep(360))"
        self.assertEqual(client("EVAL", script, 0), 360_000_002)
        self.assertLess(int(client("INFO").split("\nused_memory_lua:")[1].split()[0]), MB)

    def test_a_script_writes_neither_log_lines_nor_much_of_info(self):
        client = self.serve()
        client("EVAL", r"redis.log(redis.LOG_WARNING, 'first\nforged') return {err = ('E'):rep(5e6)}", 0)
        self.assertLess(len(client("INFO", "errorstats")), 100)

        def logged():
            return [line for line in self.node.log_text().splitlines() if "forged" in line]
        self.assertRegex(wait_for("the log line", logged)[0], r"# script: first\\nforged$")


if __name__ == "__main__":
    TextServerCase.binary = os.path.abspath(sys.argv[1])
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
