"""A small project with Torc's layout, its real test scripts and CMake functions, and tests that take no time."""

import os
import shutil
import subprocess
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
REAL = ["scripts/test", "scripts/build-environment", "scripts/new_files.py", "scripts/stage_inputs.py",
        "scripts/stage_results.py", "cmake/torc_test.cmake", "cmake/seed_ranges.cmake"]

# A fake test notes its arguments in build/ran. Then it runs the commands in build/during-NAME, if there are any.
FAKE_TEST = """#!/bin/sh
cd "$TORC_SOURCE_DIR/build"
echo "$@" $GTEST_SHARD_INDEX >>ran
if [ -f "during-$1" ]; then . "./during-$1"; fi
"""
FILES = {
    "CMakePresets.json": """{"version": 4,
        "configurePresets": [{"name": "release", "generator": "Ninja", "binaryDir": "build/release"},
            {"name": "asan", "inherits": "release", "binaryDir": "build/asan",
             "cacheVariables": {"TORC_SANITIZE": "address"}}],
        "buildPresets": [{"name": "release", "configurePreset": "release"},
            {"name": "asan", "configurePreset": "asan"}]}""",
    "CMakeLists.txt": """cmake_minimum_required(VERSION 4.4)
        project(fake NONE)
        enable_testing()
        include(cmake/torc_test.cmake)
        include(cmake/seed_ranges.cmake)
        add_subdirectory(tests)
        """,
    "tests/CMakeLists.txt": """set(here ${CMAKE_CURRENT_SOURCE_DIR})
        torc_test(NAME process.short ALSO asan COMMAND ${here}/server/short_test.py short)
        torc_test(FULL NAME process.first TIMEOUT 90 SERIAL COMMAND ${here}/server/first_test.py first)
        torc_test(FULL NAME process.second TIMEOUT 60 SERIAL COMMAND ${here}/server/second_test.py second)
        torc_test(FULL NAME process.cluster COMMAND ${here}/cluster/ring_test.py ring)
        torc_seed_ranges(vopr.long 150 ${here}/sim/vopr vopr)
        """,
    "tests/server/short_test.py": FAKE_TEST,
    "tests/server/first_test.py": FAKE_TEST + '# It reads "manual/read.md".\n',
    "tests/server/second_test.py": FAKE_TEST,
    "tests/server/helper.py": "",
    "tests/cluster/ring_test.py": FAKE_TEST,
    "tests/sim/vopr": FAKE_TEST,
    "tests/harness/node.py": "",
    "src/main.cc": "",
    "manual/read.md": "",
    "manual/unread.md": "",
    "scripts/setup": "#!/bin/sh\n",
    "scripts/test-inputs.txt": ". */* CMake* !manual/* !tests/*\nprocess tests/harness/*\n",
}


class FakeProject:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.output = ""
        self.status = 0
        # The variables of the ctest run that this is a part of must not reach the fake one.
        self.environment = {"PATH": os.environ["PATH"]}
        for name in REAL:
            self.append(name, "")
            shutil.copy(SOURCE / name, root / name)
        for name, text in FILES.items():
            self.append(name, text)

    def append(self, name: str, text: str = "\n") -> None:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(text)
        if text.startswith("#!"):
            path.chmod(0o755)

    def replace(self, name: str, old: str, new: str) -> None:
        path = self.root / name
        path.write_text(path.read_text().replace(old, new))

    def start(self, *arguments: str) -> subprocess.Popen[str]:
        """Starts scripts/test in a process group of its own."""
        self.append("build/ran", "")
        (self.root / "build/ran").write_text("")
        return subprocess.Popen([self.root / "scripts/test", *arguments], env=self.environment, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True)

    def run(self, *arguments: str) -> list[str]:
        """Runs scripts/test, and returns the arguments of the fake tests that ran, sorted."""
        with self.start(*arguments) as process:
            self.output = process.communicate()[0]
        self.status = process.returncode
        return sorted((self.root / "build/ran").read_text().splitlines())
