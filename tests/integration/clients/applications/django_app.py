"""django-redis in database 2 (Laravel clears 1) and a Channels group in database 0, for applications_test.py.

The argument is "produce" or "work". TORC_PORT names the server, and the worker appends each number that it receives
to the file DONE_FILE.
"""
import asyncio
import os
import sys

import redis
from channels.layers import get_channel_layer
from django.conf import settings
from django.core.cache import cache

PORT = int(os.environ["TORC_PORT"])
settings.configure(
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"redis://127.0.0.1:{PORT}/2"}},
    CHANNEL_LAYERS={"default": {"BACKEND": "channels_redis.core.RedisChannelLayer",
                                "CONFIG": {"hosts": [("127.0.0.1", PORT)], "capacity": 10000}}})
MEMBERS = ["worker", "bystander"]  # two channels, so that group_send runs a script on keys of two slots


def use_cache(number):
    cache.set_many({"page": number, f"hits:{number}": 1})
    assert cache.incr(f"hits:{number}") == 2, "incr"
    assert cache.get_many(["page", f"hits:{number}"]) == {"page": number, f"hits:{number}": 2}, "get_many"
    with cache.lock(f"lock:{number}", timeout=10):
        assert not cache.lock(f"lock:{number}").acquire(blocking=False), "lock"
    if number % 10 == 0:
        cache.clear()  # the group is in another database, and must stay
        assert cache.get("page") is None, "clear"


async def produce(layer):
    for member in MEMBERS:
        await layer.group_add("room", member)
    for line in sys.stdin:
        try:
            use_cache(int(line))
            await layer.group_send("room", {"type": "note", "number": int(line)})
            print("ok", flush=True)
        except (redis.RedisError, AssertionError) as error:
            print(repr(error), flush=True)


async def work(layer):
    with open(os.environ["DONE_FILE"], "a", buffering=1) as done:
        while True:
            print((await layer.receive(MEMBERS[0]))["number"], file=done)


asyncio.run({"produce": produce, "work": work}[sys.argv[1]](get_channel_layer()))
