#!/usr/bin/env python3
"""HTTP of real nodes: metrics, probes, and the admin page in a real browser.

usage: monitoring_test.py SERVER [--pictures DIRECTORY]

Without chromium on the PATH (or in CHROMIUM) the page's test is skipped, without promtool the metrics are checked by
the rules below alone; both are said.
"""
import argparse
import base64
import http.client
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.parse

from harness.client import ErrorReply, as_map
from harness.cluster import PATIENT, Cluster
from harness.node import Node
from harness.ports import free_port
from harness.wait import wait_for
from browser import Browser, find_chromium

LABEL = r'[a-z]+="([^"\\\n]|\\.)*"'
SAMPLE = re.compile(rf"[a-z_]+(\{{{LABEL}(,{LABEL})*\}})? [-+0-9.e]+")
HOSTILE = ['<img src=x onerror="document.title=1">', '"><script>alert(1)</script>', "a\u202egnp.exe",
           "\x00\xff\r\nX: y", "{{token}}", "long " + "x" * 300]
# The names of indexes, each with the text that shows it.
INDEX_NAMES = {HOSTILE[0]: HOSTILE[0], HOSTILE[1]: HOSTILE[1], HOSTILE[2]: "a\\u{202e}gnp.exe",
               HOSTILE[3]: "\\x00\\xff\\x0d\\x0aX: y", "\x01": "\\x01", "\\x01": "\\\\x01",
               "# Keyspace,bytes=1%zz cluster_enabled:1": "# Keyspace,bytes=1%zz cluster_enabled:1"}
server = None
pictures = None


def get(port, path, password=None, method="GET", **headers):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    if password:
        headers["Authorization"] = "Basic " + base64.b64encode(f":{password}".encode()).decode()
    connection.request(method, path, headers=headers)
    answer = connection.getresponse()
    body = answer.read().decode()
    connection.close()
    return answer.status, body


def bytes_of(word):
    return word.encode("latin-1" if "\xff" in word else "utf-8")


def create_indexes(node):
    """Each index gets the same 100 documents."""
    for name in INDEX_NAMES:
        node.call("FT.CREATE", bytes_of(name), "PREFIX", 1, "doc:", "SCHEMA", "n", "NUMERIC")
    with node.client() as client:
        client.pipeline([("HSET", f"doc:{number}", "n", number) for number in range(100)])
    for name in INDEX_NAMES:
        assert node.call("FT.SEARCH", bytes_of(name), "*", "LIMIT", 0, 0) == [100]


def raw(port, request):
    """The first line that comes back."""
    with socket.create_connection(("127.0.0.1", port), timeout=10) as connection:
        connection.sendall(request)
        return connection.makefile("rb").readline().decode().strip()


class Monitoring(unittest.TestCase):
    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="torc-monitoring-")
        self.addCleanup(shutil.rmtree, self.root, ignore_errors=True)

    def check_format(self, metrics):
        names = set()
        for line in metrics.splitlines():
            if line.startswith("# TYPE "):
                name = line.split()[2]
                self.assertNotIn(name, names, "a metric's values stand together")
                names.add(name)
            elif not line.startswith("# HELP "):
                sample = SAMPLE.fullmatch(line)
                self.assertTrue(sample, line)
                self.assertIn(re.sub("_(bucket|sum|count)$", "", line.split("{")[0].split(" ")[0]), names, line)
        promtool = shutil.which("promtool")
        if promtool is None:
            return print("without promtool: metrics are checked by this test's own rules", file=sys.stderr)
        checked = subprocess.run([promtool, "check", "metrics"], input=metrics, text=True, capture_output=True,
                                 check=False)
        self.assertEqual((checked.returncode, checked.stdout + checked.stderr), (0, ""))

    def test_one_node(self):
        port = free_port()
        node = Node(server, self.root, "alone", ["--http-port", str(port), "--enable-debug-command", "local"])
        node.start().wait_ready()
        self.addCleanup(node.kill)
        self.assertEqual(get(port, "/health"), (200, "alive\n"))
        self.assertEqual(get(port, "/ready"), (200, "ready\n"))
        for word in HOSTILE:
            node.call("SET", bytes_of(word), "v")
        with self.assertRaisesRegex(Exception, "EVIL"):
            node.call("DEBUG", "ERROR", 'EVIL"}{\\ 1')
        status, metrics = get(port, "/metrics")
        self.assertEqual(status, 200)
        self.check_format(metrics)
        self.assertIn(f'torc_keys{{db="0"}} {len(HOSTILE)}\n', metrics)
        self.assertIn('torc_command_calls_total{command="set"} 6\n', metrics)
        # Nonsense, and too much of it.
        self.assertEqual(get(port, "/nowhere")[0], 404)
        self.assertEqual(get(port, "/metrics", method="POST")[0], 405)
        self.assertEqual(get(port, "/metrics", method="HEAD"), (200, ""))
        self.assertIn(" 400 ", raw(port, b"\x16\x03\x01 hello\r\n\r\n"))
        self.assertIn(" 431 ", raw(port, b"GET / HTTP/1.1\r\nX: " + b"x" * 20000 + b"\r\n\r\n"))
        self.assertIn(" 413 ", raw(port, b"POST /api/drain HTTP/1.1\r\nContent-Length: 100000\r\n\r\n"))
        # A password for clients is one for the page, too.
        node.call("CONFIG", "SET", "requirepass", "pw")
        self.assertEqual([get(port, path)[0] for path in ("/metrics", "/", "/api/node", "/health")],
                         [401, 401, 401, 200])
        self.assertEqual(get(port, "/metrics", password="pw")[0], 200)
        self.assertEqual(get(port, "/metrics", password="px")[0], 401)
        status, info = get(port, "/api/node", password="pw")
        self.assertIn("redis_version", info)

    def start_alone(self):
        """Returns the server and its HTTP port."""
        port = free_port()
        return self.enterContext(Node(server, self.root, "alone", ["--http-port", str(port)])), port

    def test_search_indexes_in_info_and_metrics(self):
        node, port = self.start_alone()
        self.assertIn("\ntorc_search_indexes 0\n", get(port, "/metrics")[1])
        create_indexes(node)
        text = node.call("INFO").decode()
        self.assertEqual((text.count("# Keyspace"), text.count("cluster_enabled:")), (1, 1))
        info = node.info("search")
        self.assertEqual(int(info["search_number_of_indexes"]), len(INDEX_NAMES))
        lines = [dict(part.split("=") for part in info[f"search_index{number}"].split(","))
                 for number in range(len(INDEX_NAMES))]
        indexes = {urllib.parse.unquote(line["name"]): line for line in lines}
        self.assertCountEqual(indexes, INDEX_NAMES.values())
        metrics = get(port, "/metrics")[1]
        self.check_format(metrics)
        for name, line in indexes.items():
            self.assertEqual((line["documents"], line["built_percent"]), ("100", "100"))
            label = name.replace("\\", "\\\\").replace('"', '\\"')
            self.assertIn(f'torc_search_index_documents{{index="{label}"}} 100\n', metrics)
            self.assertIn(f'torc_search_index_bytes{{index="{label}"}} {line["bytes"]}\n', metrics)

        size = sum(int(line["bytes"]) for line in lines)
        self.assertGreater(size, 100 * len(INDEX_NAMES) * len("doc:99"))
        node.call("FT.AGGREGATE", HOSTILE[0], "*", "LOAD", 1, "@n", "WITHCURSOR", "COUNT", 1)
        info = node.info("everything")
        self.assertEqual((int(info["search_used_memory_indexes"]), info["search_cursors"]), (size, "1"))
        self.assertEqual(int(info["used_memory_search"]), size + int(info["search_cursor_bytes"]))
        parts = ("used_memory_startup", "index_bytes", "mem_clients_normal", "mem_aof_buffer", "used_memory_search")
        self.assertEqual(int(info["used_memory_overhead"]), sum(int(info[part]) for part in parts))

    def test_the_backlog_of_search_counts_changed_keys(self):
        node, _ = self.start_alone()
        create_indexes(node)
        with node.client() as client:  # KEYS locks every shard, so that nothing is indexed before EXEC ends
            replies = client.pipeline([("MULTI",), ("HSET", "doc:1", "n", 7), ("DEL", "doc:2"), ("SET", "other", 1),
                                       ("KEYS", "none"), ("INFO", "search"), ("EXEC",)])
        self.assertIn(b"search_backlog_keys:2\r\n", replies[-1][-1])
        wait_for("the keys are indexed", lambda: node.info("search")["search_backlog_keys"] == "0")

    @unittest.skipUnless(find_chromium(), "no chromium on the PATH: the admin page is not looked at")
    def test_search_indexes_on_the_page(self):
        node, port = self.start_alone()
        create_indexes(node)
        browser = Browser(find_chromium(), os.path.join(self.root, "profile"))
        self.addCleanup(browser.close)
        browser.open(f"http://127.0.0.1:{port}/")
        browser.wait_for("document.getElementById('indexes')?.checkVisibility()")
        rows = browser.run("[...document.querySelectorAll('#indexes tbody tr')]"
                           ".map(row => [...row.cells].map(cell => cell.textContent))")
        self.assertCountEqual([(row[0], row[2], row[4]) for row in rows],
                              [(name, "100 documents", "ready") for name in INDEX_NAMES.values()])
        self.assertEqual(browser.run("document.querySelectorAll('main img, main script').length"), 0)
        self.pictures(browser, "indexes")
        node.call("FLUSHALL")
        browser.wait_for("!document.getElementById('indexes').checkVisibility()")
        self.assertEqual(browser.complaints, [])

    @unittest.skipUnless(find_chromium(), "no chromium on the PATH: the admin page is not looked at")
    def test_the_page(self):
        cluster = Cluster(server, self.root, ["--replication-factor", "3", *PATIENT])
        self.addCleanup(lambda: [node.kill() for node in cluster.nodes if node.alive])
        port = free_port()
        cluster.add("--http-port", str(port))
        cluster.add()
        cluster.add()
        cluster.wait_settled()
        first = cluster.nodes[0]
        for number, word in enumerate(HOSTILE):
            first.call("SET", bytes_of(word), "v" * (1000 * (number + 1)))
        for node in cluster.nodes:  # the SET runs on one of them
            node.call("CONFIG", "SET", "slowlog-log-slower-than", "0")
        first.call("SET", HOSTILE[0], "<b>bold</b>")
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "slowlog-log-slower-than", "-1")  # later ones would push it off the page

        # One node answers for another, to whom may ask.
        other = cluster.nodes[1].id()
        members = map(as_map, first.call("TORC.ON", other, "TORC.MEMBERS"))
        own = [member["id"].decode() for member in members if member["self"]]
        self.assertEqual(own, [other])
        for words, why in (((other, "GET", "a"), "TORC.ON runs one of"), (("0" * 39 + "1", "INFO"), "Unknown node"),
                           ((other, "SLOWLOG", "NONE"), "unknown subcommand")):
            with self.assertRaisesRegex(ErrorReply, why):
                first.call("TORC.ON", *words)
        first.call("ACL", "SETUSER", "bob", "on", "nopass", "+torc.on")
        with first.client() as bob:
            bob.call("AUTH", "bob", "x")
            with self.assertRaisesRegex(ErrorReply, "NOPERM.*'info'"):
                bob.call("TORC.ON", other, "INFO")

        first.call("CONFIG", "SET", "key-policy", "<b>bold</b> siblings=lww")
        first.call("GET", HOSTILE[0])
        browser = Browser(find_chromium(), os.path.join(self.root, "profile"))
        self.addCleanup(browser.close)
        browser.open(f"http://127.0.0.1:{port}/")
        browser.wait_for("document.getElementById('state')?.textContent === '3 nodes, all alive'")
        browser.wait_for("document.querySelectorAll('.node dl').length === 3")
        browser.run("document.getElementById('find-keys').click()")
        browser.wait_for("document.querySelectorAll('#keys tbody tr').length === 6")
        browser.run("document.getElementById('find-hot').click()")
        for node in cluster.nodes:
            wait_for("it tracks hot keys", lambda node=node: node.call("HOTKEYS", "GET"))
        first.call("SET", HOSTILE[0], "<b>bold</b>")
        browser.wait_for("document.querySelectorAll('#hot tbody tr').length === 2")
        browser.wait_for("document.getElementById('verdict').innerText.includes('would survive the loss of any')")
        browser.wait_for("document.getElementById('findings').innerText.includes('<b>bold</b>')")
        browser.wait_for("document.getElementById('hit-rate').innerText.includes('% of')")
        # Clients' text is text, wherever it shows.
        self.assertIn(HOSTILE[0], browser.run("document.getElementById('hot').innerText"))
        shown = browser.run("document.getElementById('keys').innerText")
        for word in (HOSTILE[0], HOSTILE[1], "a\\u{202e}gnp.exe", "\\x00\\xff\\x0d\\x0aX: y", "{{token}}"):
            self.assertIn(word, shown)
        self.assertIn("<b>bold</b>", browser.run("document.getElementById('slow').innerText"))
        self.assertEqual(browser.run("document.querySelectorAll('main img, main script, main b').length"), 0)
        self.pictures(browser, "healthy")

        # What would move is shown before a node is drained; with the keyboard alone.
        browser.run("[...document.querySelectorAll('.node button')].find(b => b.innerText.startsWith('Drain')).focus()")
        browser.press("Enter", 13)
        browser.wait_for("document.getElementById('dialog').open")
        self.assertIn("Estimated data to move", browser.run("document.getElementById('dialog').innerText"))
        self.pictures(browser, "drain")
        browser.press("Escape", 27)
        browser.wait_for("!document.getElementById('dialog').open")

        # A fourth node, alone until the page brings it in.
        fourth = Node(server, self.root, "fourth", cluster.options).start().wait_ready()
        self.addCleanup(lambda: fourth.alive and fourth.kill())
        browser.run("document.getElementById('add').click()")
        browser.wait_for("document.getElementById('dialog').open")
        browser.run("document.getElementById('cancel').click()")  # with nothing filled in
        browser.wait_for("!document.getElementById('dialog').open")
        browser.run("document.getElementById('add').click()")
        browser.wait_for("document.getElementById('dialog').open")
        browser.run(f"document.querySelector('[name=host]').value = '127.0.0.1';"
                    f"document.querySelector('[name=port]').value = '{fourth.port}';")
        self.pictures(browser, "add")
        browser.run("document.querySelector('[name=port]').focus()")
        browser.press("Enter", 13)
        browser.wait_for("document.getElementById('state').textContent === '4 nodes, all alive'")

        victim = cluster.nodes[2]
        victim.kill()
        browser.wait_for("document.getElementById('state').textContent === '1 of 4 nodes is not responding'")
        browser.wait_for("document.querySelector('.node.down')")
        self.assertIn(f"127.0.0.1:{victim.port}", browser.run("document.querySelector('.node.down').innerText"))
        self.assertIn(f":{victim.port} is down", browser.run("document.getElementById('work').innerText"))
        shown = browser.run("[...document.querySelectorAll('.node h3')].map(one => +one.innerText.split(':')[1])")
        self.assertEqual(shown, sorted(shown))
        self.pictures(browser, "one-down")
        self.assertIn("torc_members_down 1\n", get(port, "/metrics")[1])
        self.assertEqual(get(port, "/ready"), (200, "ready\n"))
        self.assertEqual(browser.complaints, [])

    @unittest.skipUnless(find_chromium(), "no chromium on the PATH: nothing is changed from the admin page")
    def test_changes_from_the_page(self):
        """Drain, forget, replace, forget, as a person would, each time with what will move shown before."""
        cluster = Cluster(server, self.root, PATIENT)
        self.addCleanup(lambda: [node.kill() for node in cluster.nodes if node.alive])
        port = free_port()
        cluster.add("--http-port", str(port))
        for _ in range(3):
            cluster.add()
        cluster.wait_settled()
        first, _, dies, leaves = cluster.nodes
        with first.client(60) as client:
            missing = [("SET", f"key{number}", "v" * 1000) for number in range(2000)]
            while missing:  # on a busy machine some are in doubt
                missing = [command for command, reply in zip(missing, client.pipeline(missing)) if reply != b"OK"]
        browser = Browser(find_chromium(), os.path.join(self.root, "profile"))
        self.addCleanup(browser.close)
        browser.open(f"http://127.0.0.1:{port}/")
        browser.wait_for("document.getElementById('state')?.textContent === '4 nodes, all alive'")

        def card(node):
            return f"[...document.querySelectorAll('.node')].find(one => one.innerText.includes(':{node.port}'))"

        def choose(node, what):
            """Presses the button and returns what the dialog says."""
            buttons = f"[...({card(node)}?.querySelectorAll('button') ?? [])]"
            button = f"{buttons}.find(one => one.innerText.startsWith('{what}'))"
            browser.wait_for(f"{button}?.checkVisibility()", 60)
            browser.run(f"{button}.click()")
            browser.wait_for("document.getElementById('dialog').open")
            return browser.run("document.getElementById('dialog').innerText")

        def confirm():
            browser.run("document.getElementById('confirm').click()")
            browser.wait_for("!document.getElementById('dialog').open")

        said = choose(leaves, "Drain")
        self.assertRegex(said, r"Estimated data to move: [\d.]+ [KM]B")
        self.assertRegex(said, rf":{leaves.port}\s+\d+ → 0 %\s+nothing")
        self.assertEqual(len(first.ring()["members"]), 4, "nothing is done before it's confirmed")
        confirm()
        browser.wait_for(f"{card(leaves)}?.innerText.includes('not in the ring')", 60)
        wait_for("the others have all of it", lambda: leaves.info("cluster")["hints_pending"] == "0")
        cluster.remove(leaves)
        leaves.terminate()
        self.assertIn("from their member lists", choose(leaves, "Forget"))
        confirm()
        browser.wait_for(f"!{card(leaves)}", 30)
        browser.wait_for("document.getElementById('state').textContent === '3 nodes, all alive'")

        dies.kill()
        said = choose(dies, "Replace")
        self.assertIn("Estimated data to move", said)
        self.assertRegex(said, r"the new node\s+0 → 100 %\s+[\d.]+ [KM]B")
        self.pictures(browser, "replace")
        command = browser.run("document.querySelector('#dialog pre').innerText").split()
        self.assertEqual(command[:3], ["torc-server", "--dir", "/data"])
        browser.press("Escape", 27)
        cluster.remove(dies)
        new = Node(server, self.root, "new", [*command[3:], "--anti-entropy-interval", "5"]).start().wait_ready()
        cluster.nodes.append(new)
        cluster.wait_settled(3)
        choose(dies, "Forget")
        confirm()
        browser.wait_for(f"!{card(dies)}", 30)
        browser.wait_for("document.getElementById('state').textContent === '3 nodes, all alive'")
        with new.client(60) as client:
            values = client.pipeline([("GET", f"key{number}") for number in range(2000)])
        self.assertEqual(set(values), {b"v" * 1000})
        # A node that has just died may be asked in vain.
        self.assertEqual([one for one in browser.complaints if "(Gateway Timeout)" not in one], [])

    def pictures(self, browser, name):
        """In each form: nothing is wider than the window. Kept where --pictures says."""
        for width, height, form in ((1280, 900, "desktop"), (360, 740, "phone")):
            for dark in (False, True):
                path = pictures and os.path.join(pictures, f"{name}-{form}-{'dark' if dark else 'light'}.png")
                browser.look(width, height, dark, path)
                self.assertLessEqual(browser.run("document.documentElement.scrollWidth"), width, f"{name}, {form}")
        browser.look(1280, 900, False)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("server")
    parser.add_argument("--pictures")
    arguments, rest = parser.parse_known_args()
    server, pictures = arguments.server, arguments.pictures
    unittest.main(argv=[sys.argv[0], *rest], verbosity=2)
