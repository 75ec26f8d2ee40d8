# Uses redis-py as an application would, and prints what it saw as JSON, for redis.test.ts. Arguments: URL, name of a function.
import json
import sys
from concurrent.futures import ThreadPoolExecutor

import redis

client = redis.Redis.from_url(sys.argv[1], decode_responses=True)


def in_threads(work, count=4):
    with ThreadPoolExecutor(count) as threads:
        for done in [threads.submit(work) for _ in range(count)]:
            done.result()


def values():
    client.set("text", "wörld", ex=600)
    client.hset("hash", mapping={"a": 1})
    client.zadd("ranks", {"a": 1.5})
    return [client.get("text"), client.hgetall("hash"), client.zrange("ranks", 0, -1, withscores=True), client.get("none")]


def pipelines():
    keys = [f"page:{n}" for n in range(20)]
    seen = []
    for transaction in (True, False):
        pipeline = client.pipeline(transaction=transaction)
        for key in keys:
            pipeline.set(key, "x" * 30_000).expire(key, 600)
        seen += [all(pipeline.execute()), sum(map(len, client.mget(keys))), client.delete(*keys)]
    return seen


def watch():
    def transfer(pipeline):
        left = int(pipeline.get("from") or 0)
        pipeline.multi()
        pipeline.set("from", left - 1).incr("to")

    in_threads(lambda: [client.transaction(transfer, "from") for _ in range(3)])
    return client.mget("from", "to")


def scan():
    client.mset({f"scanned:{n}": n for n in range(120)})
    return len(set(client.scan_iter("scanned:*")))


def lock():
    def count():
        with client.lock("lock", timeout=600, sleep=0.02) as held:
            assert held.extend(60) and held.reacquire() and held.owned()
            assert not client.lock("lock").acquire(blocking=False)
            client.set("count", int(client.get("count") or 0) + 1)

    in_threads(count)
    return [client.get("count"), client.exists("lock")]


print(json.dumps(globals()[sys.argv[2]]()))
