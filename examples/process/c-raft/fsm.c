/* The library's state machine. The service runs in another process and takes its own
 * snapshots, at any index. The library takes a snapshot of all applied entries. So a
 * snapshot of this state machine consists of the service's latest snapshot and the
 * commands after it. If the service's snapshot is later than the library's, no commands
 * follow, and entries that the service already has are not applied again. */

#include "node.h"

static struct raft *raft;
static json_t *service;         /* The service's latest snapshot. */
static raft_index service_index;
static json_t *commands;        /* The commands applied after it, with their indexes. */
static raft_index applied;      /* The last index that the service has applied. */
static raft_index restored;     /* Its last index when the library was last restored. */
static bool started;

static int apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result)
{
    (void)fsm;
    raft_index index = raft_last_applied(raft) + 1;
    json_t *command = json_pack("{s:I,s:s%}", "index", (json_int_t)index, "command", buf->base, buf->len);
    if (index > service_index)
        json_array_append(commands, command);
    if (index > restored) {
        act("apply", json_incref(command));
        applied = index;
    }
    json_decref(command);
    *result = NULL;
    return 0;
}

/* Takes a snapshot. With RAFT_BUSY, the library tries again later. Without a snapshot of the
 * service, the log is still needed. */
static int snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *n_bufs)
{
    (void)fsm;
    if (service == NULL)
        return RAFT_BUSY;
    json_t *data = json_pack("{s:I,s:O,s:O}",
        "index", (json_int_t)service_index, "snapshot", service, "commands", commands);
    char *text = json_dumps(data, JSON_COMPACT);
    *bufs = raft_malloc(sizeof **bufs);
    **bufs = new_buffer(text);
    *n_bufs = 1;
    json_decref(data);
    free(text);
    return 0;
}

/* Updates the service to the end of a snapshot, if it lags behind. When the replica starts,
 * the service has already restored its part of the snapshot. */
static void catch_up(void)
{
    size_t i;
    json_t *command;
    if (started && applied < service_index)
        act("install", json_pack("{s:I,s:O}", "index", (json_int_t)service_index, "snapshot", service));
    if (applied < service_index)
        applied = service_index;
    json_array_foreach(commands, i, command) {
        raft_index index = integer(command, "index");
        if (index > applied) {
            act("apply", json_incref(command));
            applied = index;
        }
    }
    restored = applied;
}

/* Restores a snapshot. */
static int restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
    (void)fsm;
    json_t *data = parse(buf->base, buf->len);
    raft_free(buf->base);
    json_decref(service);
    json_decref(commands);
    service = json_incref(field(data, "snapshot"));
    commands = json_incref(field(data, "commands"));
    service_index = integer(data, "index");
    json_decref(data);
    catch_up();
    return 0;
}

void fsm_init(struct raft_fsm *fsm, struct raft *r)
{
    raft = r;
    commands = json_array();
    *fsm = (struct raft_fsm){.version = 1, .apply = apply, .snapshot = snapshot, .restore = restore};
}

void fsm_start(void)
{
    started = true;
}

void drop_commands(json_t *list, raft_index index)
{
    while (json_array_size(list) > 0 && (raft_index)integer(json_array_get(list, 0), "index") <= index)
        json_array_remove(list, 0);
}

/* Saves a new snapshot of the service in place of the previous one. */
void fsm_snapshot(raft_index index, json_t *bytes)
{
    if (index <= service_index)
        return;
    json_decref(service);
    service = json_incref(bytes);
    service_index = index;
    drop_commands(commands, index);
    disk_advance_service(index, bytes);
}
