"""RedisVL: its indexes over hashes and JSON, its kinds of queries, and the cache, histories and router on top."""
import asyncio
import collections
import dataclasses

from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest
from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import MessageHistory, SemanticMessageHistory
from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import AsyncSearchIndex, SearchIndex
from redisvl.query import (AggregateHybridQuery, CountQuery, FilterQuery, MultiVectorQuery, TextQuery, Vector,
                           VectorQuery, VectorRangeQuery)
from redisvl.query.filter import Geo, GeoRadius, Num, Tag, Text
from redisvl.redis.utils import array_to_buffer
from redisvl.utils.vectorize import CustomVectorizer

from catalog import (BERLIN, BY_PRICE, DIMENSIONS, PRODUCTS, assert_equal, assert_matches, assert_neighbors,
                     cosine_distance, embed, nearest)
from steps import URL, serve

TEXT = "warm boots for hiking"
VECTORIZER = CustomVectorizer(lambda text, **_: embed(text))


def vector_field(name, algorithm, datatype="float32"):
    return {"name": name, "type": "vector",
            "attrs": {"dims": DIMENSIONS, "algorithm": algorithm, "distance_metric": "cosine", "datatype": datatype}}


def product_index(storage):
    return SearchIndex.from_dict({
        "index": {"name": f"vl-{storage}", "prefix": f"vl-{storage}", "storage_type": storage},
        "fields": [
            {"name": "name", "type": "text", "attrs": {"no_stem": True, "sortable": True}},
            {"name": "description", "type": "text", "attrs": {"weight": 2}},
            {"name": "brand", "type": "tag", "attrs": {"case_sensitive": True}},
            {"name": "colors", "type": "tag", **({"path": "$.colors[*]"} if storage == "json" else {})},
            {"name": "city", "type": "tag"},
            {"name": "price", "type": "numeric", "attrs": {"sortable": True}},
            {"name": "stock", "type": "numeric", "attrs": {"index_missing": True}},
            {"name": "location", "type": "geo"},
            vector_field("embedding", "hnsw"),
            vector_field("name_embedding", "flat", "float64"),
        ]}, redis_url=URL)


def record(one, storage):
    fields = dataclasses.asdict(one) | {"embedding": embed(one.description), "name_embedding": embed(one.name)}
    if one.stock == 0:
        del fields["stock"]
    if storage == "hash":
        fields |= {"colors": ",".join(one.colors), "embedding": array_to_buffer(fields["embedding"], "float32"),
                   "name_embedding": array_to_buffer(fields["name_embedding"], "float64")}
    return fields


INDEXES = {storage: product_index(storage) for storage in ("hash", "json")}


def open_cache():
    """Like the history and the router, it compares an existing index with the one that it would create."""
    return SemanticCache("answers", distance_threshold=0.25, ttl=3600, vectorizer=VECTORIZER, redis_url=URL,
                         filterable_fields=[{"name": "user", "type": "tag"}])


def open_history():
    return SemanticMessageHistory("chat", session_tag="ann-1", vectorizer=VECTORIZER, redis_url=URL)


def open_router():
    routes = [Route(name="weather", references=["will it rain today", "is it cold outside"], distance_threshold=0.6),
              Route(name="orders", references=["where is my parcel", "cancel my order"], distance_threshold=0.6)]
    return SemanticRouter("topics", routes, vectorizer=VECTORIZER, redis_url=URL)


def load():
    for storage, index in INDEXES.items():
        index.create()
        index.load([record(one, storage) for one in PRODUCTS], id_field="id")
    cache = open_cache()
    cache.store("what is the capital of France", "Paris", metadata={"model": "small"}, filters={"user": "ann"})
    cache.store("how tall is Mount Everest", "8849 m", filters={"user": "bob"})
    history = open_history()
    history.store("which boots are waterproof", "the green ones")
    history.store("when do you open", "at nine")
    history.store("which boots are warm", "the red ones", session_tag="bob-1")
    open_router()


def id_of(key):
    return key.rpartition(":")[2]


def ids(rows):
    return [id_of(row["id"]) for row in rows]


def distances(rows):
    return [(id_of(row["id"]), row["vector_distance"]) for row in rows]


def check_schema(index):
    assert_equal(SearchIndex.from_existing(index.name, redis_url=URL).schema.to_dict(), index.schema.to_dict())
    assert_equal(index.info()["num_docs"], len(PRODUCTS))


def check_filters(index):
    cases = [
        (Tag("brand") == "o'neill & sons", lambda one: one.brand == "o'neill & sons"),
        (Tag("brand") % "Mü*", lambda one: one.brand == "Müller-Sport"),
        (Tag("colors") != ["red", "dark blue"], lambda one: one.colors == ["black"]),
        (Num("price").between(20.5, 40.5, inclusive="left"), lambda one: 20.5 <= one.price < 40.5),
        (Num("stock").is_missing(), lambda one: one.stock == 0),
        (Text("name") == "warm boots", lambda one: one.name == "warm boots"),
        (Text("name") != "boots", lambda one: "boots" not in one.name),
        (Text("description") % "climb|sail*", lambda one: "climb" in one.description or "sail" in one.description),
        (Geo("location") == GeoRadius(*BERLIN, 40, "km"), lambda one: one.city != "Lisbon"),
        ((Tag("city") == "Berlin") & (Num("stock") > 2) | (Num("price") <= 5),
         lambda one: one.city == "Berlin" and one.stock > 2 or one.price <= 5),
    ]
    queries = [FilterQuery(expression, return_fields=["price"], num_results=200) for expression, _ in cases]
    for rows, (expression, wanted) in zip(index.batch_query(queries, batch_size=4), cases, strict=True):
        assert_matches(ids(rows), wanted, expression)
    assert_equal(index.query(CountQuery(Tag("city") == "Potsdam")), len(PRODUCTS) // 3)
    pages = list(index.paginate(FilterQuery(return_fields=["price"], sort_by="price"), page_size=50))
    assert_equal([ids(page) for page in pages], [BY_PRICE[:50], BY_PRICE[50:100], BY_PRICE[100:]])


def check_vectors(index):
    def knn(**options):
        return distances(index.query(VectorQuery(embed(TEXT), "embedding", num_results=6, **options)))

    in_lisbon = nearest(TEXT, lambda one: one.city == "Lisbon")
    assert_neighbors(knn(ef_runtime=100), nearest(TEXT)[:6])
    assert_neighbors(knn(filter_expression=Tag("city") == "Lisbon"), in_lisbon[:6])
    assert_neighbors(knn(filter_expression=Tag("city") == "Lisbon", hybrid_policy="BATCHES", batch_size=20),
                     in_lisbon[:6])
    within = VectorRangeQuery(embed(TEXT), "embedding", filter_expression=Tag("city") == "Lisbon",
                              distance_threshold=0.6, epsilon=0.05, num_results=100)
    assert_neighbors(distances(index.query(within)), [pair for pair in in_lisbon if pair[1] <= 0.6])

    both = MultiVectorQuery([Vector(vector=embed(TEXT), field_name="embedding", weight=0.7),
                             Vector(vector=embed("jacket"), field_name="name_embedding", dtype="float64", weight=0.3)],
                            return_fields=["description"], num_results=4)
    scores = [(one.description, 1 - 0.35 * cosine_distance(TEXT, one.description)
               - 0.15 * cosine_distance("jacket", one.name)) for one in PRODUCTS]
    assert_neighbors([(row["description"], row["combined_score"]) for row in index.query(both)],
                     sorted(scores, key=lambda pair: -pair[1])[:4])


def check_ranking(index):
    words = TextQuery("model8 backpack", {"description": 1, "name": 0.5}, filter_expression=Tag("city") == "Lisbon",
                      return_fields=["price"], num_results=100, stopwords=None, text_weights={"model8": 3})
    rows = index.query(words)
    assert_matches(ids(rows), lambda one: one.city == "Lisbon" and "backpack" in one.name, words)
    assert ids(rows)[0] == "p8" and rows[0]["score"] > rows[1]["score"], rows[:2]

    # The word lifts the fifth nearest product to the top.
    neighbors = [PRODUCTS[int(name[1:])].description for name, _ in nearest(TEXT)[:5]]
    hybrid = AggregateHybridQuery(neighbors[4].split()[-1], "description", embed(TEXT), "embedding", num_results=5,
                                  return_fields=["description"], stopwords=None)
    assert_equal([row["description"] for row in index.query(hybrid)], neighbors[4:] + neighbors[:4])


def check_groups(index):
    request = AggregateRequest("@price:[0 100]").group_by("@brand", reducers.count().alias("count"))
    assert_equal({row[1].decode(): int(row[3]) for row in index.aggregate(request).rows},
                 collections.Counter(one.brand for one in PRODUCTS if one.price <= 100))


async def check_without_blocking():
    async with await AsyncSearchIndex.from_existing("vl-json", redis_url=URL) as index:
        rows = await index.query(VectorQuery(embed(TEXT), "embedding", num_results=3))
        assert_neighbors(distances(rows), nearest(TEXT)[:3])
        await index.client.aclose()


def check_extensions():
    cache = open_cache()
    hits = cache.check("what is the capital city of France")
    assert_equal([(hit["response"], hit["metadata"]) for hit in hits], [("Paris", {"model": "small"})])
    assert_equal(cache.check("what is the capital of France", filter_expression=Tag("user") == "bob"), [])
    assert_equal(cache.check("who wrote Hamlet"), [])
    history = open_history()
    assert_equal(history.get_recent(top_k=2, as_text=True, role="user"),
                 ["which boots are waterproof", "when do you open"])
    assert_equal(history.get_relevant("which boots are warm", as_text=True, distance_threshold=0.5),
                 ["which boots are waterproof"])
    router = open_router()
    assert_equal([router(text).name for text in ("will it rain", "cancel order", "sing")], ["weather", "orders", None])


def query():
    for index in INDEXES.values():
        for check in (check_schema, check_filters, check_vectors, check_ranking, check_groups):
            check(index)
    asyncio.run(check_without_blocking())
    check_extensions()


def cycle():
    schema = {"index": {"name": "drafts", "prefix": "draft"}, "fields": [{"name": "owner", "type": "tag"}]}
    with SearchIndex.from_dict(schema, redis_url=URL) as index:
        def load_drafts():
            return index.load([{"id": n, "owner": "ann" if n < 4 else "bob"} for n in range(12)], id_field="id")

        index.create(overwrite=True, drop=True)
        keys = load_drafts()
        index.create(overwrite=True)
        index.drop_keys(keys[0])
        assert_equal(index.query(CountQuery(Tag("owner") == "ann")), 3)
        assert_equal(index.clear(), 11)
        assert_equal(index.query(CountQuery()), 0)
        load_drafts()
        index.delete(drop=True)
        assert_equal((index.exists(), index.client.exists(*keys)), (False, 0))

    history = MessageHistory("log", redis_url=URL)
    for number in range(3):
        history.add_message({"role": "user", "content": f"message {number}"})
    history.drop()
    assert_equal(history.get_recent(as_text=True), ["message 0", "message 1"])
    history.delete()


def remove():
    for owner in (*INDEXES.values(), open_cache(), open_history(), open_router()):
        owner.delete()


serve(load, query, cycle, remove)
