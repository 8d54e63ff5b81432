"""Reads the examples of a Markdown page: the commands in its `console` blocks, each with the output shown below it."""
import dataclasses
import re


@dataclasses.dataclass
class Example:
    line: int
    command: str
    shown: list = dataclasses.field(default_factory=list)

    def matches(self, output):
        """Compares line by line. `...` in a line of the page stands for any text within that line."""
        lines = output.splitlines()
        patterns = [".+".join(map(re.escape, line.split("..."))) for line in self.shown]
        return len(lines) == len(patterns) and all(map(re.fullmatch, patterns, lines))


def read_examples(markdown):
    """Raises ValueError for a redis-cli command outside a console block, which no test would run."""
    examples = []
    in_console = False
    block_start = indent = 0
    for number, whole_line in enumerate(markdown.splitlines(), 1):
        line = whole_line.strip()
        if line.startswith("```"):
            in_console = line == "```console"
            block_start, indent = number, whole_line.index("`")
        elif not in_console:
            if re.match(r"(\$ )?redis-cli ", line):
                raise ValueError(f"line {number}: put this example into a console block")
        elif line.startswith("$ "):
            examples.append(Example(number, line[2:]))
        elif examples and examples[-1].line > block_start:
            examples[-1].shown.append(whole_line[indent:].rstrip())
        else:
            raise ValueError(f"line {number}: a console block must begin with a command")
    return examples
