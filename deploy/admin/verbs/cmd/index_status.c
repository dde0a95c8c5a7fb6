#include "deploy/admin/verbs/cluster/index.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param index_status_params[] = {
    {"address", PARAM_USER, PARAM_OPTIONAL_SUBJECT, "Count only this user's mail."},
    {NULL},
};

static const struct verb_cell index_status_rows[] = {
    {"node", CELL_NUMBER, "Id of the storage node."},
    {"state", CELL_TEXT,
     "State of the node's full-text index: off, opening, on, no_room (not enough free space), failed or unknown."},
    {"users", CELL_NUMBER, "Number of users whose mail is stored on the node."},
    {"users_off", CELL_NUMBER, "Number of users on the node whose full-text index is turned off."},
    {"users_small", CELL_NUMBER, "Number of users on the node who have too little mail to be indexed."},
    {"indexed", CELL_NUMBER, "Number of messages in the full-text index."},
    {"waiting", CELL_NUMBER, "Number of messages that are waiting to be indexed."},
    {"bytes", CELL_BYTES, "Size of the full-text index data on the node, for all users or for the requested user.",
     .title = "size"},
    {"file_bytes", CELL_BYTES, "Size of the node's whole full-text index file.", .title = "file"},
    {NULL},
};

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

static enum err node_sum(struct verb *v, const struct verb_index *x, const struct verb_node *node,
                         Pb__ReadIndexStatusResult *sum)
{
    Pb__ReadIndexStatus req = PB__READ_INDEX_STATUS__INIT;
    req.node = node->id;
    req.shard = x->shard.v;
    req.account = x->account.v;
    do {
        const Pb__ReadIndexStatusResult *page = NULL;
        TRY(verb_index_call(v, node, rpc_index_status(&req, &page)));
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

static enum err node_row(struct verb *v, const struct verb_index *x, const struct verb_node *node)
{
    Pb__ReadIndexStatusResult sum = PB__READ_INDEX_STATUS_RESULT__INIT;
    const enum err e = node_sum(v, x, node, &sum);
    const bool none = e != OK;
    VERB_ROW(v, {"node", .number = node->id}, {"state", .text = none ? "unknown" : state_name(sum.state)},
             {"users", .number = sum.accounts, .none = none}, {"users_off", .number = sum.accounts_off, .none = none},
             {"users_small", .number = sum.accounts_small, .none = none},
             {"indexed", .number = sum.indexed, .none = none}, {"waiting", .number = sum.waiting, .none = none},
             {"bytes", .number = sum.bytes, .none = none}, {"file_bytes", .number = sum.file_bytes, .none = none});
    return verb_index_report(v, node, e);
}

static enum err index_status_run(struct verb *v)
{
    struct verb_index x;
    enum err last = OK;
    TRY(verb_index_begin(v, &x));
    for (size_t i = 0; i < x.nodes.n; i++) {
        enum err e = node_row(v, &x, &x.nodes.at[i]);
        if (e != OK) {
            last = e;
        }
    }
    verb_end(v);
    return last;
}

VERB(index_status) = {
    .name = "index status",
    .group = GROUP_USERS,
    .help = "show the state of each node's full-text index, or of one user's part of it: the numbers of indexed and "
            "waiting messages, and the size",
    .params = index_status_params,
    .rows = index_status_rows,
    .forms = FORMS_ALL,
    .run = index_status_run,
    .route = "GET /v1/index",
};
