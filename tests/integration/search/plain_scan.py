"""Random documents, and random queries together with the answers that a plain scan gives.

A document is a dict with some of the fields below. A scan is a dict from a key to its type and its document.
"""
import collections
import json
import math
import struct

from harness.client import ErrorReply, as_map, checked

PREFIXES = ("doc:", "{one}doc:")
DIMENSIONS = 64  # the least for which the index keeps only codes, and reads the documents for exact distances
COLORS = ["red", "green", "blue", "black", "white"]
TAGS = ["new", "old", "sale", "rare", "big", "small"]
WORDS = ["apple", "apron", "river", "rival", "stone", "storm", "cloud", "clock", "tiger", "lemon"]
MALFORMED = "many"  # as a number, it keeps its document out of the index
ALL = ("LIMIT", 0, 10000)

Index = collections.namedtuple("Index", "name type prefixes")
HASHES, JSON = Index("hashes", "hash", PREFIXES), Index("json", "json", PREFIXES)
ALL_HASHES = Index("all-hashes", "hash", ())

FIELDS = {
    "color": lambda rng: rng.choice(COLORS),
    "tags": lambda rng: rng.sample(TAGS, rng.randint(1, 3)),
    "count": lambda rng: rng.randint(-20, 20),
    "price": lambda rng: rng.randint(0, 50),
    "title": lambda rng: " ".join(rng.choices(WORDS, k=rng.randint(1, 5))),
    "vector": lambda rng: rng.choices(range(-200, 200), k=DIMENSIONS),
}
SCHEMA = {
    "color": "TAG", "tags": "TAG", "count": "NUMERIC INDEXMISSING", "price": "NUMERIC SORTABLE", "title": "TEXT",
    "vector": f"VECTOR FLAT 6 TYPE FLOAT32 DIM {DIMENSIONS} DISTANCE_METRIC L2", "owner": "TAG", "serial": "NUMERIC",
}


def creation(index):
    words = ["FT.CREATE", index.name, "ON", index.type]
    words += ["PREFIX", len(index.prefixes), *index.prefixes] if index.prefixes else []
    words.append("SCHEMA")
    for name, kind in SCHEMA.items():
        path = "$.tags[*]" if name == "tags" else f"$.{name}"
        words += [*([path, "AS"] if index.type == "json" else []), name, *kind.split()]
    return words


# ---- documents

def random_document(rng, large_share=0.04):
    """A large one is stored in pages."""
    document = {name: make(rng) for name, make in FIELDS.items() if rng.random() < 0.9}
    fillers = 400 if rng.random() < large_share else 1
    return document | {f"filler{number}": "x" * 150 for number in range(fillers)}


def blob(vector):
    return struct.pack(f"<{len(vector)}f", *vector)


def hash_value(name, value):
    return blob(value) if name == "vector" else ",".join(value) if name == "tags" else value


def writing(key, kind, document):
    """Returns the command that writes these fields to a hash, or replaces a JSON document."""
    if kind == "json":
        return ["JSON.SET", key, "$", json.dumps(document)]
    return ["HSET", key, *(word for name, value in document.items() for word in (name, hash_value(name, value)))]


def parsed(kind, reply):
    """`reply` is a hash's names and values, or JSON."""
    if kind == "json":
        return json.loads(reply)
    document = {}
    for name, value in as_map(reply).items():
        if name == "vector":
            document[name] = list(struct.unpack(f"<{DIMENSIONS}f", value))
        elif name == "tags":
            document[name] = value.decode().split(",")
        elif name in ("count", "price", "serial") and value != MALFORMED.encode():
            document[name] = int(value)
        else:
            document[name] = value.decode()
    return document


def scan_keys(client, keys):
    """Reads the documents among these keys with ordinary commands."""
    kinds = {b"hash": "hash", b"ReJSON-RL": "json"}
    types = checked(client.pipeline([("TYPE", key) for key in keys]))
    found = [(key, kinds[name]) for key, name in zip(keys, types) if name in kinds]
    values = checked(client.pipeline([("HGETALL" if kind == "hash" else "JSON.GET", key) for key, kind in found]))
    return {key: (kind, parsed(kind, value)) for (key, kind), value in zip(found, values) if value}


def covered(index, scan):
    return {key: document for key, (kind, document) in scan.items()
            if kind == index.type and key.startswith(index.prefixes or "") and document.get("count") != MALFORMED}


# ---- filters

Filter = collections.namedtuple("Filter", "text accepts")
EVERYTHING = Filter("*", lambda document: True)


def tag_filter(rng):
    if rng.random() < 0.5:
        color = rng.choice(COLORS)
        return Filter(f"@color:{{{color}}}", lambda document: document.get("color") == color)
    tags = rng.sample(TAGS, rng.randint(1, 2))
    return Filter(f"@tags:{{{'|'.join(tags)}}}", lambda document: any(tag in document.get("tags", ()) for tag in tags))


def range_filter(rng):
    if rng.random() < 0.1:
        return Filter("ismissing(@count)", lambda document: "count" not in document)
    name, low = rng.choice(["count", "price"]), rng.randint(-25, 30)
    high, is_open = rng.choice([low + rng.randint(1, 30), math.inf]), rng.random() < 0.3
    return Filter(f"@{name}:[{'(' * is_open}{low} {high}]",
                  lambda document: name in document and low + is_open <= document[name] <= high)


def word_filter(rng):
    first, second = rng.sample(WORDS, 2)
    text, part = rng.choice([(first, f" {first} "), (f"@title:{first}", f" {first} "),
                             (f"{first[:2]}*", f" {first[:2]}"), (f'"{first} {second}"', f" {first} {second} ")])
    return Filter(text, lambda document: part in f" {document.get('title', '')} ")


def both(left, right):
    return Filter(f"({left.text}) ({right.text})", lambda document: left.accepts(document) and right.accepts(document))


def random_filter(rng, depth=2):
    if depth == 0 or rng.random() < 0.4:
        return rng.choice([tag_filter, range_filter, word_filter])(rng)
    left, right = random_filter(rng, depth - 1), random_filter(rng, depth - 1)
    return rng.choice([
        both(left, right),
        Filter(f"({left.text}) | ({right.text})", lambda document: left.accepts(document) or right.accepts(document)),
        Filter(f"-({left.text})", lambda document: not left.accepts(document))])


# ---- queries

class Query:
    """`observe` takes a reply, and `expect` the documents that match. They must return equal values."""

    def __init__(self, index, where, command, observe, expect):
        self.index, self.where, self.command, self.observe, self.expect = index, where, command, observe, expect

    def difference(self, reply, scan):
        """Returns a description, which is empty if the reply is right."""
        if isinstance(reply, ErrorReply):
            return f"{self.command!r:.400}: {reply}"
        hits = {key: document for key, document in covered(self.index, scan).items() if self.where.accepts(document)}
        observed, expected = self.observe(reply), self.expect(hits)
        if observed == expected:
            return ""
        if isinstance(expected, tuple):  # of a total and rows, of which those that both have are left out
            observed, expected = ((total, [row for row in rows if row not in others[1]])
                                  for (total, rows), others in ((observed, expected), (expected, observed)))
        return f"{self.command!r:.400}\n  answered {observed!r:.1500}\n  expected {expected!r:.1500}"


def search(index, text, *options):
    return ["FT.SEARCH", index.name, text, *options, "DIALECT", 2]


def keys_of(reply, step=1):
    return [key.decode() for key in reply[1::step]]


def documents_of(index, reply):
    """For a reply with whole documents."""
    return [(key, parsed(index.type, as_map(fields)["$"] if index.type == "json" else fields))
            for key, fields in zip(keys_of(reply, 2), reply[2::2])]


def keys_query(_, index, where):
    return Query(index, where, search(index, where.text, "NOCONTENT", *ALL),
                 lambda reply: (reply[0], sorted(keys_of(reply))), lambda hits: (len(hits), sorted(hits)))


def count_query(_, index, where):
    return Query(index, where, search(index, where.text, "LIMIT", 0, 0), list, lambda hits: [len(hits)])


def page_query(rng, index, where):
    """Documents without the field come last, and ties go by key."""
    name, sign = rng.choice(["count", "price"]), rng.choice([1, -1])
    offset, count = rng.randint(0, 6), rng.randint(1, 8)

    def expect(hits):
        ordered = sorted(hits, key=lambda key: (sign * hits[key][name] if name in hits[key] else math.inf, key))
        return len(hits), [(key, hits[key]) for key in ordered[offset:offset + count]]

    command = search(index, where.text, "SORTBY", name, "ASC" if sign > 0 else "DESC", "LIMIT", offset, count)
    return Query(index, where, command, lambda reply: (reply[0], documents_of(index, reply)), expect)


def nearest_query(rng, index, where):
    """The squares of the distances are whole numbers, which FLOAT32 holds exactly."""
    count, target = rng.randint(1, 12), FIELDS["vector"](rng)

    def expect(hits):
        nearest = sorted((round(math.dist(target, document["vector"]) ** 2), key)
                         for key, document in hits.items() if "vector" in document)[:count]
        return len(nearest), nearest

    def observe(reply):
        return reply[0], [(float(fields[1]), key) for key, fields in zip(keys_of(reply, 2), reply[2::2])]

    text = f"{'*' if where is EVERYTHING else f'({where.text})'}=>[KNN {count} @vector $target AS distance]"
    command = search(index, text, "SORTBY", "distance", "RETURN", 1, "distance", *ALL,
                     "PARAMS", 2, "target", blob(target))
    return Query(index, where, command, observe, expect)


def groups_query(_, index, where):
    def expect(hits):
        prices = collections.defaultdict(list)
        for document in hits.values():
            prices[document.get("color")].append(document.get("price", 0))
        return {color: (len(group), sum(group)) for color, group in prices.items()}

    def observe(reply):
        return {row.get("color") and row["color"].decode(): (int(row["hits"]), int(row["sum"].replace(b"nan", b"0")))
                for row in map(as_map, reply[1:])}

    command = ["FT.AGGREGATE", index.name, where.text, "GROUPBY", 1, "@color", "REDUCE", "COUNT", 0, "AS", "hits",
               "REDUCE", "SUM", 1, "@price", "AS", "sum", "DIALECT", 2]
    return Query(index, where, command, observe, expect)


def info_query(index):
    return Query(index, EVERYTHING, ["FT.INFO", index.name], lambda reply: int(as_map(reply)["num_docs"]), len)


def tag_values_query(index):
    return Query(index, EVERYTHING, ["FT.TAGVALS", index.name, "tags"], lambda reply: {tag.decode() for tag in reply},
                 lambda hits: {tag for document in hits.values() for tag in document.get("tags", ())})


def random_query(rng, index, within=EVERYTHING):
    where = within
    if rng.random() < 0.8:
        where = random_filter(rng) if within is EVERYTHING else both(within, random_filter(rng))
    return rng.choice([keys_query, count_query, page_query, nearest_query, groups_query])(rng, index, where)


def random_queries(rng, indexes, count):
    """Some of them show any key that an index lacks or has in excess."""
    queries = [random_query(rng, rng.choice(indexes)) for _ in range(count)]
    for index in indexes:
        queries += [keys_query(rng, index, EVERYTHING), info_query(index), tag_values_query(index)]
    rng.shuffle(queries)
    return queries
