"""The sections of bench/search on documents: queries beside RediSearch, and GETs beside slow queries."""

import argparse
import concurrent.futures
import itertools
import random
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from measured_cluster import figures_of, load, load_words
from report import Report, micro, milli, plain_seconds
from search_meter import PATIENCE_SECONDS, TURNS, WITHOUT_FILES, Command, ask_in_turns, cpu_to_load, wait_for_rest
from servers import running
from harness.node import Node

SCHEMA = ["SCHEMA", "body", "TEXT", "category", "TAG", "price", "NUMERIC", "SORTABLE"]
WORDS_PER_DOCUMENT = 20
CATEGORIES = 100
PRICES = 100_000
# No stemmer changes these words, so both servers find the same documents.
SYLLABLES = [consonant + vowel for consonant in "bdfgklmnprtvz" for vowel in "aiou"]
WORDS = random.Random(1).sample(["".join(parts) + "k" for parts in itertools.product(SYLLABLES, repeat=3)], 50_000)
ZIPF_WEIGHTS = list(itertools.accumulate(1 / rank for rank in range(1, len(WORDS) + 1)))


def word(draw: random.Random, first_rank: int) -> str:
    """The word of rank r is in about 1.75 / r of the documents."""
    return WORDS[draw.randrange(first_rank, 2 * first_rank)]


def tag(draw: random.Random) -> str:
    return f"@category:{{c{draw.randrange(CATEGORIES)}}}"


def prices(draw: random.Random, width: int) -> str:
    low = draw.randrange(PRICES - width)
    return f"@price:[{low} ({low + width}]"


# The words behind the index's name. Each query returns its first ten documents.
QUERIES: dict[str, Callable[[random.Random], list[str]]] = {
    "a tag, in 1 % of the documents": lambda draw: [tag(draw)],
    "a tag, sorted by a number": lambda draw: [tag(draw), "SORTBY", "price"],
    "a range of 0.01 %": lambda draw: [prices(draw, PRICES // 10_000)],
    "a range of 1 %": lambda draw: [prices(draw, PRICES // 100)],
    "a word in 0.01 %": lambda draw: [word(draw, 12_000)],
    "a word in 1 %": lambda draw: [word(draw, 120)],
    "two words, in 4 % each": lambda draw: [f"{word(draw, 20)} {word(draw, 40)}"],
    "a word, a tag and a range": lambda draw: [f"{word(draw, 20)} {tag(draw)} {prices(draw, PRICES // 4)}"],
}

SLOW_QUERIES: list[Command] = [
    ["FT.AGGREGATE", "documents", "*", "GROUPBY", 1, "@category", "REDUCE", "AVG", 1, "@price", "TIMEOUT", 0],
    ["FT.SEARCH", "documents", "|".join(WORDS[:30]), "TIMEOUT", 0],
]
GET_KEYS = 10_000
GETS_PER_SECOND = 5000


def documents(count: int) -> Iterator[tuple[str, list[object]]]:
    """Yields the same keys and fields in every run."""
    draw = random.Random(2)
    for number in range(count):
        body = " ".join(draw.choices(WORDS, cum_weights=ZIPF_WEIGHTS, k=WORDS_PER_DOCUMENT))
        category, price = f"c{draw.randrange(CATEGORIES)}", draw.randrange(PRICES)
        yield f"d:{number}", ["body", body, "category", category, "price", price]


def cpu_to_index(torc: Node, count: int) -> float:
    Report.note(f"Torc indexes {count:,} documents")
    torc.call("FT.CREATE", "documents", "PREFIX", 1, "d:", *SCHEMA)
    return cpu_to_load(torc, (["HSET", key, *fields] for key, fields in documents(count)))


def text(options: argparse.Namespace, report: Report) -> None:
    # RediSearch is at its cheapest without threads and garbage collection. After a timeout it would count too few.
    module = ["--loadmodule", options.redisearch, "SAFEMODE", "NOGC", "TIMEOUT", 0]
    with running("torc", options.torc, []) as torc, running("redis", options.redis, [*WITHOUT_FILES, *module]) as redis:
        of_torc = cpu_to_index(torc, options.documents)
        Report.note("RediSearch indexes them")
        redis.call("FT.CREATE", "documents", *SCHEMA)
        of_redis = cpu_to_load(redis, (["FT.ADD", "documents", key, 1, "FIELDS", *fields]
                                       for key, fields in documents(options.documents)))
        what = f"CPU to index {options.documents:,} documents"
        report.line(what, of_torc, plain_seconds, of_redis, "RediSearch", bar=1.0)
        for name, make in QUERIES.items():
            draw = random.Random(3)
            commands = [["FT.SEARCH", "documents", *make(draw)] for _ in range(options.queries)]
            own, other = ask_in_turns([(torc, commands), (redis, commands)], options.connections)
            for command, reply, other_reply in zip(commands, own.replies, other.replies):
                if reply[0] != other_reply[0]:
                    sys.exit(f"{command}: Torc counts {reply[0]} documents, and RediSearch {other_reply[0]}")
            report.line(f"CPU per query: {name}", own.cpu_seconds, micro, other.cpu_seconds, "RediSearch", bar=1.0)


def repeat_until(is_over: threading.Event, torc: Node, query: Command) -> list[float]:
    """Returns the seconds that each query took."""
    took = []
    with torc.client(PATIENCE_SECONDS) as client:
        while not is_over.is_set():
            begin = time.monotonic()
            client.call(*query)
            took.append(time.monotonic() - begin)
    return took


def p99_beside(queries: Sequence[Command], torc: Node, options: argparse.Namespace) -> tuple[float, list[float]]:
    """Each query has a connection that repeats it. Returns GET's p99 and the queries' times, in seconds."""
    wait_for_rest(torc)
    is_over = threading.Event()
    words = load_words(options, torc.port, "pace", keys=GET_KEYS, rate=GETS_PER_SECOND)
    with (concurrent.futures.ThreadPoolExecutor(len(queries) + 1) as threads,
          subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as gets):
        streams = [threads.submit(repeat_until, is_over, torc, query) for query in queries]
        try:
            time.sleep(options.seconds)
            output = gets.communicate()[0]
        finally:
            is_over.set()
    if gets.returncode != 0:
        sys.exit(f"the GETs have failed: {output}")
    return figures_of(output)["p99_us"] / 1e6, [seconds for stream in streams for seconds in stream.result()]


def latency(options: argparse.Namespace, report: Report) -> None:
    """The second load may take all processors, so it also delays the client that measures."""
    loads = {"1 stream": SLOW_QUERIES[:1], f"{2 * len(SLOW_QUERIES)} streams": 2 * SLOW_QUERIES}
    with running("torc", options.torc, []) as torc:
        cpu_to_index(torc, options.documents)
        load(options, torc.port, "fill", keys=GET_KEYS)
        for name, queries in loads.items():
            at_rest, beside, took = [], [], []
            for _ in range(TURNS):
                at_rest.append(p99_beside([], torc, options)[0])
                p99, seconds = p99_beside(queries, torc, options)
                beside.append(p99)
                took += seconds
            what = f"GET's p99 beside {name} of queries that take {milli(statistics.mean(took))}"
            report.line(what, statistics.median(beside), micro, statistics.median(at_rest), "at rest", bar=3.0)
