"""The documents that the programs index, and the plain computations that their results are compared with."""
import dataclasses
import functools
import hashlib
import math

DIMENSIONS = 96
BERLIN = (13.405, 52.52)
PLACES = [("Berlin", BERLIN), ("Potsdam", (13.064, 52.391)), ("Lisbon", (-9.139, 38.722))]
USES = ["running on forest trails", "climbing in winter", "sailing", "cycling to work", "a week of hiking"]


@dataclasses.dataclass
class Product:
    id: str
    name: str
    description: str
    brand: str
    colors: list
    price: float
    stock: int
    city: str
    location: str


def product(n):
    name = f"{['light', 'warm', 'waterproof', 'sturdy'][n % 4]} {['jacket', 'boots', 'backpack'][n % 3]}"
    city, (longitude, latitude) = PLACES[n // 4 % 3]
    return Product(id=f"p{n}", name=name, description=f"{name} for {USES[n % 5]} model{n}",
                   brand=["North Peak", "o'neill & sons", "Müller-Sport"][n // 7 % 3],
                   colors=[["red"], ["red", "blue"], ["green", "dark blue"], ["black"]][n // 3 % 4],
                   price=n * 37 % 120 + 0.5, stock=n % 6, city=city, location=f"{longitude},{latitude}")


PRODUCTS = [product(n) for n in range(120)]
BY_PRICE = [one.id for one in sorted(PRODUCTS, key=lambda one: one.price)]


@functools.cache
def embed(text):
    """Texts that share words get vectors that are close."""
    words = [hashlib.shake_128(word.encode()).digest(DIMENSIONS) for word in text.lower().split()]
    return [sum(byte - 127.5 for byte in column) / 128 for column in zip(*words)]


def cosine_distance(first, second):
    a, b = embed(first), embed(second)
    return 1 - math.sumprod(a, b) / math.hypot(*a) / math.hypot(*b)


def nearest(text, wanted=lambda one: True):
    """Returns pairs of an id and a distance, the nearest first."""
    return sorted(((one.id, cosine_distance(text, one.description)) for one in PRODUCTS if wanted(one)),
                  key=lambda pair: pair[1])


def assert_equal(found, expected):
    assert found == expected, f"{found!r} instead of {expected!r}"


def assert_neighbors(found, expected):
    assert expected
    assert_equal([name for name, _ in found], [name for name, _ in expected])
    for (name, distance), (_, exact) in zip(found, expected):
        assert abs(float(distance) - exact) < 1e-4, f"{name} is at {distance} instead of {exact}"


def assert_matches(ids, wanted, query):
    """The ids must be those of the wanted products, in any order."""
    expected = sorted(one.id for one in PRODUCTS if wanted(one))
    assert expected
    assert sorted(ids) == expected, f"{query} finds {sorted(ids)} instead of {expected}"
