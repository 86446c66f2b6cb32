"""Shows without raftcheck that etcd serves old data if a power loss undoes the rename of a snapshot to member/snap/db.

usage: python3 lost_rename.py [ETCD]

ETCD is the server's executable, by default the version in go.mod. The script starts three servers on loopback, and lets
one of them install a snapshot. In place of a power loss, it kills that server and undoes the rename, which etcd has not
synced. It never changes the contents of a file. The exit status is 0 if the server then lacks acknowledged keys.
"""
import base64, json, os, subprocess, sys, tempfile, time, urllib.request

KEYS = 30
VICTIM = 2
SNAP = f"{VICTIM}/member/snap"


def peer_url(number):
    return f"http://127.0.0.1:{23800 + number}"


def client_url(number):
    return f"http://127.0.0.1:{23790 + number}"


def start(number):
    cluster = ",".join(f"{n}={peer_url(n)}" for n in range(3))
    flags = f"""--name {number} --data-dir {number} --initial-cluster {cluster}
        --listen-peer-urls {peer_url(number)} --initial-advertise-peer-urls {peer_url(number)}
        --listen-client-urls {client_url(number)} --advertise-client-urls {client_url(number)}
        --snapshot-count 10 --snapshot-catchup-entries 1"""
    with open(f"{number}.log", "w") as log:
        servers[number] = subprocess.Popen([etcd, *flags.split()], stderr=log)


def kill(number):
    servers[number].kill()
    servers[number].wait()


def retry(attempt):
    deadline = time.monotonic() + 60
    while True:
        try:
            return attempt()
        except (OSError, LookupError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.02)


def call(number, method, **fields):
    body = json.dumps({name: base64.b64encode(text.encode()).decode() for name, text in fields.items()}).encode()
    return retry(lambda: json.load(urllib.request.urlopen(f"{client_url(number)}/v3/kv/{method}", body, timeout=2)))


def count_keys(number):
    """Counts the keys with a linearizable read."""
    return int(call(number, "range", key="a", range_end="z").get("count", 0))


def logged(message):
    with open(f"{VICTIM}.log") as log:
        for line in log:
            if f'"msg":"{message}"' in line and line.endswith("\n"):
                return json.loads(line)
    raise LookupError(f"server {VICTIM} has not logged {message!r}")


def reproduce():
    for number in range(3):
        start(number)
    call(VICTIM, "put", key="key0", value="value")
    servers[VICTIM].terminate()
    servers[VICTIM].wait()
    for key in range(1, KEYS):
        call(0, "put", key=f"key{key}", value="value")

    os.link(f"{SNAP}/db", "old-db")  # This keeps the file that the rename replaces.
    start(VICTIM)
    retry(lambda: logged("closed old backend file"))
    kill(VICTIM)

    index = logged("applying snapshot")["incoming-leader-snapshot-index"]
    os.rename(f"{SNAP}/db", f"{SNAP}/{index:016x}.snap.db")
    os.rename("old-db", f"{SNAP}/db")
    start(VICTIM)
    return [count_keys(number) for number in range(3)]


if len(sys.argv) > 1:
    etcd = os.path.abspath(sys.argv[1])
else:
    build = ["go", "-C", os.path.dirname(os.path.abspath(__file__)), "tool", "-n", "go.etcd.io/etcd/server/v3"]
    etcd = subprocess.check_output(build, text=True).strip()

servers = {}
with tempfile.TemporaryDirectory() as directory:
    os.chdir(directory)
    try:
        counts = reproduce()
    finally:
        for number in servers:
            kill(number)

print("keys that a linearizable read finds on each server:", counts)
sys.exit(0 if counts[VICTIM] < counts[0] == KEYS else 1)
