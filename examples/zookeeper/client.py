"""A client of ZooKeeper on the library kazoo that answers raftcheck's lines."""
import json, sys, threading
from concurrent.futures import ThreadPoolExecutor

from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError, NoNodeError

sessions = {}  # by connection
output = threading.Lock()  # A long line needs several writes.


def put(zk, key, value, timeout):
    try:
        zk.set_async(key, value).get(timeout=timeout)
    except NoNodeError:
        try:
            zk.create_async(key, value).get(timeout=timeout)
        except NodeExistsError:
            zk.set_async(key, value).get(timeout=timeout)


def get(zk, key, timeout):
    put(zk, "nonce", b"", timeout)  # A read may be stale, also after sync(), unless it follows a write.
    try:
        return zk.get_async(key).get(timeout=timeout)[0].decode()
    except NoNodeError:
        return ""


def do(q):
    if q["operation"] == "connect":
        sessions[q["connection"]] = KazooClient(q["host"], timeout=4, connection_retry={"max_tries": 0})
        sessions[q["connection"]].start(q["timeout"])
    elif q["operation"] == "put":
        put(sessions[q["connection"]], q["key"], q["value"].encode(), q["timeout"])
    elif q["operation"] == "get":
        return get(sessions[q["connection"]], q["key"], q["timeout"])
    elif q["operation"] == "close":
        zk = sessions.pop(q["connection"])
        zk.stop()
        zk.close()


def answer(q):
    try:
        reply = {"value": do(q)}
    except Exception as error:
        reply = {"error": repr(error)}
    with output:
        print(json.dumps({"id": q["id"], **reply}), flush=True)


with ThreadPoolExecutor(1000) as threads:
    for line in sys.stdin:
        threads.submit(answer, json.loads(line))
