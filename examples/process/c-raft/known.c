/* What the library is known to fail (docs/findings.md), as the answer to hello tells it. */

#include "node.h"

static const struct
{
    const char *property, *fact, *reason, *url;
} known[] = {
    {"Commit Quorum", "commits-earlier-term", "A leader commits entries of earlier terms by counting.",
        "https://github.com/canonical/raft/issues/220"},
    {"Feature", "retries-without-pre-vote", "A candidate starts further elections without a pre-vote.",
        "https://github.com/canonical/raft/issues/196"},
    {"Progress", "transfer-overtakes-entries", "TimeoutNow overtakes the entries, and is not sent again.",
        "https://github.com/canonical/raft/pull/477"},
};

json_t *known_failures(void)
{
    json_t *list = json_array();
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        json_array_append_new(list, json_pack("{s:s,s:s,s:s,s:s}", "property", known[i].property,
            "fact", known[i].fact, "reason", known[i].reason, "url", known[i].url));
    return list;
}
