#include "deploy/program/verbs/cluster/index.h"
#include "deploy/program/ctl/ctl_out.h"

#define WHAT "index status"

static void page_add(Pb__ReadIndexStatusResult *sum, const Pb__ReadIndexStatusResult *page)
{
    sum->state = page->state;
    sum->file_bytes = page->file_bytes;
    sum->accounts += page->accounts;
    sum->accounts_off += page->accounts_off;
    sum->accounts_small += page->accounts_small;
    sum->indexed += page->indexed;
    sum->waiting += page->waiting;
    sum->bytes += page->bytes;
}

static enum err node_sum(struct verb *v, const struct verb_index *x, const struct verb_index_node *node,
                         Pb__ReadIndexStatusResult *sum)
{
    Pb__ReadIndexStatus req = PB__READ_INDEX_STATUS__INIT;
    req.node = node->id;
    req.shard = x->shard.v;
    req.account = x->account.v;
    do {
        ProtobufCMessage *reply = NULL;
        TRY(verb_index_call(v, node, METHOD_INDEX_STATUS, &req.base, &reply));
        const Pb__ReadIndexStatusResult *page = (const Pb__ReadIndexStatusResult *)(const void *)reply;
        page_add(sum, page);
        req.shard = page->next_shard;
        req.from = page->next_from;
    } while (req.shard != 0);
    return OK;
}

static const char *state_name(Pb__IndexState state)
{
    static const char *const names[] = {[PB__INDEX_STATE__INDEX_OFF] = "off",
                                        [PB__INDEX_STATE__INDEX_OPENING] = "opening",
                                        [PB__INDEX_STATE__INDEX_ON] = "on",
                                        [PB__INDEX_STATE__INDEX_NO_ROOM] = "no_room",
                                        [PB__INDEX_STATE__INDEX_FAILED] = "failed"};
    return (size_t)state < sizeof(names) / sizeof(names[0]) ? names[state] : "unknown";
}

/* Returns the exit status. */
static int node_print(struct verb *v, const struct verb_index *x, const struct verb_index_node *node)
{
    Pb__ReadIndexStatusResult sum = PB__READ_INDEX_STATUS_RESULT__INIT;
    enum err e = node_sum(v, x, node, &sum);
    bool none = e != OK;
    CTL_ROW(v, {CTL_NUMBER("node", node->id)}, {CTL_TEXT("state", none ? "unknown" : state_name(sum.state))},
            {CTL_NUMBER("users", sum.accounts), .none = none},
            {CTL_NUMBER("users_off", sum.accounts_off), .none = none},
            {CTL_NUMBER("users_small", sum.accounts_small), .none = none},
            {CTL_NUMBER("indexed", sum.indexed), .none = none}, {CTL_NUMBER("waiting", sum.waiting), .none = none},
            {CTL_BYTES("bytes", sum.bytes), .title = "size", .none = none},
            {CTL_BYTES("file_bytes", sum.file_bytes), .title = "file", .none = none});
    if (e != OK) {
        return verb_index_fail(WHAT, node, verb_index_why(e));
    }
    return 0;
}

static int index_status_run(struct verb *v, int argc, char **argv)
{
    struct verb_index x;
    int status = 0;
    if (argc > 1) {
        return CTL_USAGE;
    }
    if (!verb_index_begin(v, WHAT, argc == 1 ? argv[0] : NULL, &x)) {
        return 1;
    }
    ctl_out_list(v, NULL);
    for (size_t i = 0; i < x.n_nodes; i++) {
        status |= node_print(v, &x, &x.nodes[i]);
    }
    ctl_out_end(v);
    return status;
}

VERB(index_status) = {
    .name = WHAT,
    .old_args = "[ADDRESS] [--json]",
    .help = "show each node's full-text index, or one user's part of it: messages indexed and waiting, and its size",
    .old_run = index_status_run,
};
