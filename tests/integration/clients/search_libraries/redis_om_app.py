"""Redis OM for Python, with a model of hashes and one of nested JSON documents."""
import struct
import types

from redis_om import (EmbeddedJsonModel, Field, HashModel, JsonModel, KNNExpression, Migrator, NotFoundError,
                      VectorFieldOptions, get_redis_connection)

from catalog import BY_PRICE, DIMENSIONS, PRODUCTS, assert_equal, assert_matches, embed, nearest
from steps import URL, serve

connection = get_redis_connection(url=URL)
VECTORS = VectorFieldOptions.flat(type=VectorFieldOptions.TYPE.FLOAT32, dimension=DIMENSIONS,
                                  distance_metric=VectorFieldOptions.DISTANCE_METRIC.COSINE)


class Item(HashModel):
    description: str = Field(index=True, full_text_search=True)
    brand: str = Field(index=True)
    price: float = Field(index=True, sortable=True)
    stock: int = Field(index=True)

    class Meta:
        database = connection


class Shop(EmbeddedJsonModel):
    city: str = Field(index=True)

    class Meta:
        database = connection


class Offer(JsonModel):
    description: str = Field(index=True, full_text_search=True)
    brand: str = Field(index=True)
    price: float = Field(index=True, sortable=True)
    stock: int = Field(index=True)
    colors: list[str] = Field(index=True)
    shop: Shop
    embedding: list[float] | None = Field(index=True, vector_options=VECTORS)

    class Meta:
        database = connection


class Task(JsonModel):
    owner: str = Field(index=True)
    hours: int = Field(index=True, sortable=True)

    class Meta:
        database = connection


def ids(models):
    return [model.pk for model in models]


def load():
    Migrator().run()
    plain = [dict(pk=one.id, description=one.description, brand=one.brand, price=one.price, stock=one.stock)
             for one in PRODUCTS]
    Item.add([Item(**fields) for fields in plain])
    Offer.add([Offer(**fields, colors=one.colors, shop=Shop(city=one.city), embedding=embed(one.description))
               for fields, one in zip(plain, PRODUCTS)])


def check(model, expression, wanted):
    search = model.find(expression)
    assert_matches(ids(search.all(batch_size=50)), wanted, search.query)


def query_either(model):
    for expression, wanted in [
        (model.brand == "o'neill & sons", lambda one: one.brand == "o'neill & sons"),
        (model.brand != "North Peak", lambda one: one.brand != "North Peak"),
        (model.brand << ["North Peak", "Müller-Sport"], lambda one: "neill" not in one.brand),
        (model.brand.startswith("Nor"), lambda one: one.brand == "North Peak"),
        (model.brand.endswith("sons"), lambda one: "neill" in one.brand),
        (model.brand.contains("ller"), lambda one: "ller" in one.brand),
        (model.description % "climb", lambda one: "climbing" in one.description),
        (model.description % "water*", lambda one: "waterproof" in one.name),
        ((model.price > 30.5) & (model.stock <= 2), lambda one: one.price > 30.5 and one.stock <= 2),
        (~(model.stock == 0) & ((model.price < 9) | (model.brand == "North Peak")),
         lambda one: one.stock != 0 and (one.price < 9 or one.brand == "North Peak")),
    ]:
        check(model, expression, wanted)
    assert_equal(model.find().count(), len(PRODUCTS))
    assert_equal(ids(model.find().sort_by("price").page(offset=30, limit=12)), BY_PRICE[30:42])
    assert_equal(model.find().sort_by("-price").first(), model.get(BY_PRICE[-1]))


def query():
    query_either(Item)
    query_either(Offer)
    check(Offer, Offer.shop.city == "Lisbon", lambda one: one.city == "Lisbon")
    check(Offer, Offer.colors << ["dark blue"], lambda one: "dark blue" in one.colors)
    text = "warm boots for hiking"
    # The library reads the field's name, which the fields of Pydantic 2 lack.
    knn = KNNExpression(k=5, vector_field=types.SimpleNamespace(name="embedding"),
                        reference_vector=struct.pack(f"{DIMENSIONS}f", *embed(text)))
    assert_equal(ids(Offer.find(Offer.stock >= 3, knn=knn).all()),
                 [name for name, _ in nearest(text, lambda one: one.stock >= 3)[:5]])


def cycle():
    # The migrator drops and creates an index whose recorded schema is not the model's.
    connection.set(f"{Task.Meta.index_name}:hash", "of an earlier schema")
    Migrator().run()
    assert connection.get(f"{Task.Meta.index_name}:hash") != "of an earlier schema"
    for number, owner in enumerate(["ann", "ann", "bob"]):
        Task(pk=str(number), owner=owner, hours=number).save()
    Task.find(Task.owner == "ann").update(hours=8)
    assert_equal(sorted(ids(Task.find(Task.hours == 8).all())), ["0", "1"])
    Task.get("2").expire(0)
    assert_equal(Task.find(Task.hours >= 0).delete(), 2)
    try:
        raise AssertionError(f"{Task.find().first()} is left")
    except NotFoundError:
        pass


def remove():
    for model in (Item, Offer, Task, Shop):
        connection.ft(model.Meta.index_name).dropindex(delete_documents=True)


serve(load, query, cycle, remove)
