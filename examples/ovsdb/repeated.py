"""Shows without raftcheck that a cluster of ovsdb-server can execute one transaction twice.

It starts three servers on loopback, pauses both followers, and sends the leader a single insert. When the followers
continue, the table has two rows. The exit status is 0 if that happened.
"""
import json, os, signal, subprocess, sys, tempfile, time

SCHEMA = {"name": "KV", "tables": {"T": {"isRoot": True, "columns": {"k": {"type": "string"}}}}}
PAUSE_SECONDS = 5  # A leader gives up on a command after two election timeouts of one second.


def address(number):
    return f"tcp:127.0.0.1:{16644 + number}"


def start(number):
    if number == 0:
        subprocess.run(["ovsdb-tool", "create-cluster", "0.db", "schema", address(0)], check=True)
    else:
        subprocess.run(["ovsdb-tool", "join-cluster", f"{number}.db", "KV", address(number), address(0)], check=True)
    return subprocess.Popen(["/usr/sbin/ovsdb-server", "-vconsole:off", "-vsyslog:off", f"--log-file={number}.log",
                             f"--remote=punix:{number}.sock", f"{number}.db"])


def client(*args):
    return subprocess.Popen(["ovsdb-client", "-voff", "--timeout=60", "--no-leader-only", *args],
                            stdout=subprocess.PIPE)


def transact(operation):
    return client("transact", "unix:0.sock", json.dumps(["KV", {"table": "T", **operation}]))


def count_rows_after_one_insert(followers):
    for follower in followers:
        follower.send_signal(signal.SIGSTOP)
    insert = transact({"op": "insert", "row": {"k": "once"}})
    time.sleep(PAUSE_SECONDS)
    for follower in followers:
        follower.send_signal(signal.SIGCONT)

    print("the reply to the insert:", insert.communicate()[0].decode().strip())
    reply = transact({"op": "select", "where": []}).communicate()[0]
    if not reply:
        subprocess.run(["tail", "-n", "40", "0.log", "1.log", "2.log"])
        sys.exit("server 0 did not answer within a minute; the servers' logs are above")
    return len(json.loads(reply)[0]["rows"])


with tempfile.TemporaryDirectory() as directory:
    os.chdir(directory)
    os.environ["OVS_RUNDIR"] = directory
    with open("schema", "w") as file:
        json.dump(SCHEMA, file)

    servers = []
    try:
        for number in range(3):
            servers.append(start(number))
            client("wait", f"unix:{number}.sock", "KV", "connected").wait()
        rows = count_rows_after_one_insert(servers[1:])
    finally:
        for server in servers:
            server.kill()
            server.wait()

print("rows:", rows)
sys.exit(0 if rows > 1 else 1)
