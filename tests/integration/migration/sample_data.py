"""Data of every type for the tests of imports and exports."""
import redis

from harness.client import encode

FUNCTION = "#!lua name=greeter\nredis.register_function('greet', function(keys, args) return 'hello ' .. args[1] end)"


def fill(client, generator):
    """Keys of every type, small and large, with and without expiry."""
    pipe = client.pipeline(transaction=False)
    for number in range(300):
        size = generator.choice((1, 10, 300, 2000) if number % 10 == 0 else (1, 5))
        word = "".join(generator.choices("abcdef \0\xff", k=generator.randrange(40)))
        items = [f"{word}{i}" for i in range(size)]
        pipe.set(f"string:{number}", word * size if number % 3 else number)
        pipe.rpush(f"list:{number}", *items)
        pipe.sadd(f"set:{number}", *(items if number % 2 else range(size)))
        pipe.hset(f"hash:{number}", mapping={item: word for item in items})
        pipe.zadd(f"zset:{number}", {item: generator.uniform(-9, 9) for item in items})
        pipe.xadd(f"stream:{number}", {"word": word, "number": number})
        if number % 5 == 0:
            pipe.pexpire(f"list:{number}", 10**8 + number)
    pipe.execute()
    client.xgroup_create("stream:1", "workers", 0)
    client.xreadgroup("workers", "ann", {"stream:1": ">"})
    client.pfadd("visitors", *range(1000))
    client.execute_command("FUNCTION", "LOAD", FUNCTION)
    redis.Redis(port=client.port, db=3).set("elsewhere", "x")


def content(client, key):
    kind = client.type(key)
    reads = {
        b"string": lambda: client.get(key), b"list": lambda: client.lrange(key, 0, -1),
        b"set": lambda: client.smembers(key), b"hash": lambda: client.hgetall(key),
        b"zset": lambda: client.zrange(key, 0, -1, withscores=True),
        b"stream": lambda: (client.xrange(key), client.xinfo_groups(key),
                            client.xinfo_stream(key)["last-generated-id"]),
    }
    return kind, reads[kind](), client.execute_command("PEXPIRETIME", key)


def framed(*commands):
    return encode(map(str.split, commands))


def rdb_of(entries):
    """Without a checksum, as `rdbchecksum no` writes it."""
    return b"REDIS0010\xfe\x00" + entries + b"\xff" + bytes(8)
