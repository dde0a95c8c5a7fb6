#include "deploy/admin/verbs/cluster/index.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param index_status_params[] = {
    {"address", PARAM_USER, PARAM_OPTIONAL_SUBJECT, "count only this user's mail"},
    {NULL},
};

static const struct verb_cell index_status_rows[] = {
    {"node", CELL_NUMBER, "its id"},
    {"state", CELL_TEXT, "off, opening, on, no_room, failed or unknown"},
    {"users", CELL_NUMBER, "whose mail the node has"},
    {"users_off", CELL_NUMBER, "of those, with the index turned off"},
    {"users_small", CELL_NUMBER, "of those, with too little mail for an index"},
    {"indexed", CELL_NUMBER, "messages in the index"},
    {"waiting", CELL_NUMBER, "messages that are not in it yet"},
    {"bytes", CELL_BYTES, "the size of these users' index", .title = "size"},
    {"file_bytes", CELL_BYTES, "the size of its file", .title = "file"},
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
    .help = "show each node's full-text index, or one user's part of it: messages indexed and waiting, and its size",
    .params = index_status_params,
    .rows = index_status_rows,
    .forms = FORMS_ALL,
    .run = index_status_run,
    .route = "GET /v1/index",
};
