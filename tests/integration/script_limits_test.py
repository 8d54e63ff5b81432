"""Scripts stay within their memory, as the process's allocator sees it.

    script_limits_test.py path/to/torc-server [test names ...]
"""

import os
import subprocess
import sys
import tempfile
import unittest

from ports import free_port
from server_test import Connection, until

SERVER = None
MB = 1 << 20


class ScriptLimitsTest(unittest.TestCase):
    def start(self, *arguments):
        directory = self.enterContext(tempfile.TemporaryDirectory(prefix="torc-script-limits-"))
        self.port, self.log = free_port(), os.path.join(directory, "log")
        process = self.enterContext(subprocess.Popen(
            [SERVER, "--port", str(self.port), "--dir", directory, "--logfile", self.log, "--io-threads", "2",
             *arguments]))
        self.addCleanup(process.kill)
        return until(self.try_to_connect, 60, "the server answers")

    def try_to_connect(self):
        try:
            client = self.enterContext(Connection(self.port))
            return client if client("DBSIZE") == 0 else None
        except OSError:
            return None

    @staticmethod
    def info(client, field):
        return int(client("INFO").split(f"\n{field}:")[1].split()[0])

    def test_an_error_for_lack_of_memory_frees_the_reply_of_the_command(self):
        client = self.start("--script-memory-limit", "4mb")
        client("SET", "large", b"x" * (8 * MB))
        script = "return #redis.call('get', 'large')"
        client("EVAL", script, 0)
        before = self.info(client, "used_memory")
        for _ in range(20):
            self.assertIn("not enough memory", client("EVAL", script, 0))
        until(lambda: self.info(client, "used_memory") < before + 40 * MB, 5, "the memory is freed")

    def test_distinct_scripts_evict_no_keys(self):
        client = self.start("--maxmemory", "50mb", "--maxmemory-policy", "allkeys-lru")
        client("MSET", *(word for i in range(10000) for word in (f"key:{i}", "v" * 100)))
        for count, size in ((10000, 4000), (200, 300000)):
            for i in range(count):
                self.assertEqual(client("EVAL", f"return #'{i:0{size}}'", 0), size)
        self.assertEqual(client("DBSIZE"), 10000)
        self.assertEqual(client("SET", "another", "v"), "+OK")

    def test_json_of_a_string_whose_worst_case_size_overflows_an_int(self):
        client = self.start("--script-memory-limit", "2gb")
        script = "return #cjson.encode(('x'):rep(1e6):rep(360))"
        self.assertEqual(client("EVAL", script, 0), 360_000_002)
        self.assertLess(self.info(client, "used_memory_lua"), MB)

    def test_a_script_writes_neither_log_lines_nor_much_of_info(self):
        client = self.start()
        client("EVAL", r"redis.log(redis.LOG_WARNING, 'first\nforged') return {err = ('E'):rep(5e6)}", 0)
        self.assertLess(len(client("INFO", "errorstats")), 100)

        def logged():
            with open(self.log) as log:
                return [line for line in log if "forged" in line]
        self.assertRegex(until(logged)[0], r"# script: first\\nforged$")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv[1])
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
