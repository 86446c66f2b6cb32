/* What the library is known to fail (docs/findings.md), as the answer to hello tells it. */

#include "node.h"

#define OVERTAKES "TimeoutNow overtakes the entries, and is not sent again.", "https://github.com/canonical/raft/pull/477"

/* The evidence for an entry is a fact. If raftcheck has none for the bug, it is the default seed of a scenario. */
static const struct
{
    const char *property, *fact, *scenario, *reason, *address;
} known[] = {
    {"Commit Quorum", "commits-earlier-term", NULL, "A leader commits entries of earlier terms by counting.",
        "https://github.com/canonical/raft/issues/220"},
    {"Progress", NULL, "transfer/Around", OVERTAKES},
    {"Progress", NULL, "transfer/SuccessorGone", OVERTAKES},
};

json_t *known_failures(void)
{
    json_t *list = json_array();
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        json_array_append_new(list, json_pack("{s:s,s:s*,s:s*,s:o*,s:s,s:s*}",
            "property", known[i].property, "fact", known[i].fact, "scenario", known[i].scenario,
            "seeds", known[i].scenario ? json_pack("[i]", 1) : NULL,
            "reason", known[i].reason, "address", known[i].address));
    return list;
}
