"""Adds numbers to the set `redis-py` through redis-py's Sentinel mode, and prints each that was acknowledged."""
import itertools
import json
import sys
import time

import redis

settings = json.loads(sys.argv[1])
sentinel = redis.Sentinel([(one["host"], one["port"]) for one in settings["sentinels"]], socket_timeout=2,
                          sentinel_kwargs={"password": settings["sentinelPassword"], "socket_timeout": 1})
primary = sentinel.master_for("mymaster", password=settings["password"])
for number in itertools.count():
    try:
        primary.sadd("redis-py", number)
        print(number, flush=True)
    except redis.RedisError as error:
        print(repr(error), file=sys.stderr, flush=True)
    time.sleep(0.05)
