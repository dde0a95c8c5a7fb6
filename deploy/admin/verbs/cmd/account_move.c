#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/cluster/shards.h"
#include "deploy/admin/verbs/directory/names.h"

#define POLL_MS 200

static const struct verb_param account_move_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user whose account is to be moved.", .needs = "to_shard",
     .excludes = "status"},
    {"to_shard", PARAM_NUMBER, PARAM_OPTION, "Number of the shard to move the account to.", .label = "SHARD",
     .needs = "address", .check = verb_account_shard_check},
    {"no_wait", PARAM_FLAG, PARAM_OPTION, "Start the move and return without waiting for it to finish."},
    {"status", PARAM_FLAG, PARAM_OPTION, "List the moves that are in progress instead of starting a move."},
    {NULL},
};

/* Of `status`. Each move has a row of the shard that it leaves, and one of the shard that it arrives in. */
static const struct verb_cell account_move_rows[] = {
    {"account", CELL_NUMBER, "Id of the account that is being moved."},
    {"user", CELL_TEXT, "Address of the user whose account is being moved."},
    {"way", CELL_TEXT, "Source and destination shards of the move, as text.", .only = FORM_LINES},
    {"from", CELL_NUMBER, "Shard that the account is moving from.", .only = FORM_TABLE | FORM_JSON},
    {"to", CELL_NUMBER, "Shard that the account is moving to.", .only = FORM_TABLE | FORM_JSON},
    {"state", CELL_TEXT,
     "Current stage of the account's move between shards. The source shard reports stages such as `copying`, `fenced` "
     "and `sealed`, and the destination shard reports `arriving` or `ready`."},
    {"copied", CELL_TEXT, "Numbers of emails and other database rows copied so far, as text.", .optional = true,
     .only = FORMS_TEXT},
    {"arriving", CELL_BOOL,
     "Whether this entry in the list of account moves is reported by the destination shard rather than the source "
     "shard.",
     .only = FORM_JSON},
    {"emails", CELL_NUMBER, "Number of emails copied to the destination shard so far.", .only = FORM_JSON},
    {"rows", CELL_NUMBER, "Number of database rows, other than emails, copied to the destination shard so far.",
     .only = FORM_JSON},
    {NULL},
};

static const struct verb_cell account_move_fields[] = {
    {"shard", CELL_NUMBER, "Shard that stores the account after the move.", .only = FORM_DATA},
    {NULL},
};

static const char *state_text(const Pb__MoveInfo *m)
{
    static const char *const texts[] = {"over", "copying", "fenced", "sealed", "given up"};
    if (m->arriving) {
        if (m->state != 0) {
            return "ready";
        }
        return "arriving";
    }
    if (m->state < sizeof(texts) / sizeof(texts[0])) {
        return texts[m->state];
    }
    return "in a newer state";
}

static enum err account_moves_read(struct verb *v, uint32_t shard, const Pb__ReadMovesResult **out)
{
    Pb__ReadMoves req = PB__READ_MOVES__INIT;
    const Pb__ReadMovesResult *reply = NULL;
    enum err e = verb_call(v, (struct shard_id){shard}, (struct account_id){0}, rpc_moves(&req, &reply));
    *out = reply;
    return e;
}

static const Pb__MoveInfo *account_move_find(const Pb__ReadMovesResult *list, uint64_t account, bool arriving)
{
    for (size_t i = 0; i < list->n_moves; i++) {
        if (list->moves[i]->account == account && list->moves[i]->arriving == arriving) {
            return list->moves[i];
        }
    }
    return NULL;
}

/* --- all that is under way --- */

static void account_move_row(struct verb *v, const Pb__MoveInfo *m, uint32_t shard)
{
    uint32_t from = shard;
    uint32_t to = m->shard;
    const char *way = arena_printf(&v->arena, "shard %u to %u", from, to);
    const char *copied = NULL;
    if (m->arriving) {
        from = m->shard;
        to = shard;
        way = arena_printf(&v->arena, "shard %u from %u", to, from);
        copied = arena_printf(&v->arena, "%" PRIu64 " emails, %" PRIu64 " rows", m->emails, m->rows);
    }
    VERB_ROW(v, {"account", .number = m->account}, {"user", .text = m->name}, {"way", .text = way},
             {"from", .number = from}, {"to", .number = to}, {"state", .text = state_text(m)},
             {"copied", .text = copied}, {"arriving", .flag = m->arriving}, {"emails", .number = m->emails},
             {"rows", .number = m->rows});
}

static enum err moves_list(struct verb *v)
{
    uint32_t last = 0;
    TRY(verb_shards(v, &last));
    verb_list(v, NULL);
    for (uint32_t shard = 1; shard <= last; shard++) {
        const Pb__ReadMovesResult *list;
        TRY(account_moves_read(v, shard, &list));
        for (size_t i = 0; i < list->n_moves; i++) {
            account_move_row(v, list->moves[i], shard);
        }
        arena_reset(&v->arena);
    }
    return OK;
}

/* --- one --- */

struct watched {
    const char *name;
    struct account_id account;
    uint32_t from;
    uint32_t to;
    uint32_t state; /* said last */
    uint64_t emails;
};

/* Says what has changed since the last call. */
static enum err move_poll(struct verb *v, struct watched *w, bool *out_over)
{
    const Pb__ReadMovesResult *here;
    const Pb__ReadMovesResult *there;
    TRY(account_moves_read(v, w->from, &here));
    TRY(account_moves_read(v, w->to, &there));
    const Pb__MoveInfo *leaving = account_move_find(here, w->account.v, false);
    const Pb__MoveInfo *arriving = account_move_find(there, w->account.v, true);
    *out_over = leaving == NULL;
    uint64_t emails = arriving == NULL ? w->emails : arriving->emails;
    if (leaving != NULL && (leaving->state != w->state || emails != w->emails)) {
        verb_say(v, "%s: %s, %" PRIu64 " emails copied", w->name, state_text(leaving), emails);
        verb_flush(v);
        w->state = leaving->state;
        w->emails = emails;
    }
    return OK;
}

/* By its id, since the user may have been renamed. The name becomes today's, in the arena. */
static enum err account_locate(struct verb *v, struct watched *w, struct shard_id *out_now)
{
    Pb__ReadLocate req = PB__READ_LOCATE__INIT;
    Pb__AccountPointer pointer = PB__ACCOUNT_POINTER__INIT;
    Pb__AccountPointer *pointers[] = {&pointer};
    const Pb__ReadLocateResult *r = NULL;
    pointer.account = w->account.v;
    TRY(verb_name(v, w->name, &pointer.address));
    req.accounts = pointers;
    req.n_accounts = 1;
    enum err e = verb_directory_call(v, rpc_locate(&req, &r));
    if (e == ERR_UNSUPPORTED) { /* an older cluster */
        return verb_account(v, w->name, out_now, &w->account);
    }
    TRY(e);
    if (r->n_accounts != 1 || r->accounts[0]->shard == 0) {
        return ERR_NOTFOUND;
    }
    if (!verb_name_same(v, w->name, r->accounts[0]->address)) {
        w->name = verb_safe(&v->arena, r->accounts[0]->address);
    }
    out_now->v = r->accounts[0]->shard;
    return OK;
}

/* *out_now: where the account is when the move has ended. If another move, such as one of a split, had taken the
 * account to a third shard before ours began, then ours starts from there. */
static enum err move_wait(struct verb *v, struct watched *w, struct shard_id *out_now)
{
    for (;; backend_pause(POLL_MS)) {
        bool over = false;
        arena_reset(&v->arena);
        TRY(move_poll(v, w, &over));
        if (!over) {
            continue;
        }
        TRY(account_locate(v, w, out_now));
        if (out_now->v == w->to || out_now->v == w->from) {
            return OK;
        }
        w->from = out_now->v;
    }
}

static enum err move_start(struct verb *v, const struct watched *w)
{
    Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
    op.account = w->account.v;
    op.to = w->to;
    verb_audit(v, w->name, arena_printf(&v->arena, "shard=%u", w->from), arena_printf(&v->arena, "shard=%u", w->to));
    const enum err e = verb_call(v, (struct shard_id){w->from}, w->account, rpc_move_start(&op));
    /* The call follows the account. The destination refuses it if another move has just brought the account there. */
    return e == ERR_INVAL ? OK : e;
}

static enum err account_move(struct verb *v)
{
    struct watched w = {.name = verb_text(v, "address"), .to = (uint32_t)verb_number(v, "to_shard")};
    struct shard_id now;
    TRY(verb_account(v, w.name, &now, &w.account));
    w.from = now.v;
    if (w.from != w.to) {
        TRY(move_start(v, &w));
        if (verb_given(v, "no_wait")) {
            return OK;
        }
        TRY(move_wait(v, &w, &now));
    }
    if (now.v != w.to) {
        return verb_fail_on(
            v, ERR_UNAVAILABLE, NULL, w.name,
            CODED("move.aborted shard",
                  "the cluster has aborted the move of the account, which remains in shard %u; the reason is "
                  "in the log of the node that leads that shard"),
            now.v);
    }
    VERB_FIELDS(v, {"shard", .number = now.v});
    verb_say(v, "%s: in shard %u", w.name, now.v);
    return OK;
}

static enum err account_move_run(struct verb *v)
{
    if (verb_given(v, "status")) {
        return verb_report(v, moves_list(v), "--status");
    }
    if (verb_form(v) == FORM_JSON) {
        return verb_misuse(v, "status", CODED("move.no_json", "JSON output is available only with --status"));
    }
    return account_move(v);
}

VERB(account_move) = {
    .name = "account move",
    .group = GROUP_CLUSTER,
    .help = "move an account to another shard while it remains in use, and wait for the move to finish; or list the "
            "moves in progress",
    .params = account_move_params,
    .usage = "ADDRESS --to-shard SHARD [--no-wait] | --status [--json]",
    .rows = account_move_rows,
    .fields = account_move_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .errors = {{ERR_LIMIT,
                PHRASE("move.limit",
                       "64 accounts are already being moved out of this account's shard, which is the limit; try "
                       "again when some of those moves have finished")},
               {ERR_EXISTS,
                PHRASE("move.running",
                       "the account is moving already, so another move cannot start until that one has finished "
                       "(see `pillarbox ctl account move --status`)")}},
    .run = account_move_run,
    .route = "POST /v1/account-moves",
    .traits = VERB_LONG,
};
