#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/ctl/ctl_out.h"

#define POLL_MS 200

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
    ProtobufCMessage *reply = NULL;
    enum err e = verb_call(v, (struct shard_id){shard}, (struct account_id){0}, METHOD_MOVES, &req.base, &reply);
    *out = (const Pb__ReadMovesResult *)(const void *)reply;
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

static void print_move(struct verb *v, const Pb__MoveInfo *m, uint32_t shard)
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
    CTL_ROW(v, {CTL_NUMBER("account", m->account)}, {CTL_TEXT("user", m->name)},
            {CTL_TEXT("way", way), .only = CTL_LINES}, {CTL_NUMBER("from", from), .only = CTL_TABLE | CTL_JSON},
            {CTL_NUMBER("to", to), .only = CTL_TABLE | CTL_JSON}, {CTL_TEXT("state", state_text(m))},
            {CTL_TEXT("copied", copied), .optional = true, .only = CTL_LINES | CTL_TABLE},
            {CTL_BOOL("arriving", m->arriving), .only = CTL_JSON}, {CTL_NUMBER("emails", m->emails), .only = CTL_JSON},
            {CTL_NUMBER("rows", m->rows), .only = CTL_JSON});
}

static enum err moves_print(struct verb *v, uint32_t shard)
{
    const Pb__ReadMovesResult *list;
    TRY(account_moves_read(v, shard, &list));
    for (size_t i = 0; i < list->n_moves; i++) {
        print_move(v, list->moves[i], shard);
    }
    arena_reset(&v->arena);
    return OK;
}

static enum err moves_print_all(struct verb *v)
{
    uint32_t last = 0;
    TRY(verb_shards(v, &last));
    ctl_out_list(v, NULL);
    for (uint32_t i = 1; i <= last; i++) {
        TRY(moves_print(v, i));
    }
    ctl_out_end(v);
    return OK;
}

static int account_move_status(struct verb *v)
{
    enum err e = moves_print_all(v);
    if (e != OK) {
        return old_fail("account move", "--status", e);
    }
    return 0;
}

/* --- one --- */

struct watched {
    const char *name;
    struct account_id account;
    uint32_t from;
    uint32_t to;
    uint32_t state; /* printed last */
    uint64_t emails;
};

/* Prints what has changed since the last look. */
static enum err account_move_look(struct verb *v, struct watched *w, bool *out_over)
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
        printf("%s: %s, %llu emails copied\n", w->name, state_text(leaving), (unsigned long long)emails);
        fflush(stdout);
        w->state = leaving->state;
        w->emails = emails;
    }
    return OK;
}

/* *out_now: where the account is when the move has ended. */
static enum err wait_end(struct verb *v, struct watched *w, struct shard_id *out_now)
{
    for (;;) {
        bool over = false;
        arena_reset(&v->arena);
        TRY(account_move_look(v, w, &over));
        if (over) {
            return verb_account(v, w->name, out_now, &w->account);
        }
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    }
}

static int wait_over(struct verb *v, struct watched *w)
{
    struct shard_id now = {0};
    enum err e = wait_end(v, w, &now);
    if (e != OK) {
        return old_fail("account move", w->name, e);
    }
    if (now.v != w->to) {
        fprintf(
            stderr,
            "pillarbox ctl: account move %s: given up; it lives on in shard %u (the log of the node that leads that "
            "says more)\n",
            w->name, now.v);
        return 1;
    }
    printf("%s: in shard %u\n", w->name, now.v);
    return 0;
}

/* Whether the text is the number of a shard of the cluster. Prints what is wrong. */
static bool shard_number(struct verb *v, const char *text, uint32_t *out)
{
    uint32_t last = 0;
    char *end;
    unsigned long n = strtoul(text, &end, 10);
    enum err e = verb_shards(v, &last);
    if (e != OK) {
        (void)old_fail("account move", "", e);
        return false;
    }
    if (*end != '\0' || end == text || n == 0 || n > last) {
        fprintf(stderr, "pillarbox ctl: account move: %s: accounts live in shards 1 to %u\n", text, last);
        return false;
    }
    *out = (uint32_t)n;
    return true;
}

static int account_move_start(struct verb *v, const char *name, const char *to, bool no_wait)
{
    struct watched w = {.name = name};
    struct shard_id from;
    Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
    if (!shard_number(v, to, &w.to)) {
        return 1;
    }
    enum err e = verb_account(v, name, &from, &w.account);
    if (e != OK) {
        return old_missing("account move", name, e, VERB_NO_USER);
    }
    if (from.v == w.to) {
        printf("%s: in shard %u\n", name, from.v);
        return 0;
    }
    w.from = from.v;
    op.account = w.account.v;
    op.to = w.to;
    verb_audit(v, name, arena_printf(&v->arena, "shard=%u", w.from), arena_printf(&v->arena, "shard=%u", w.to));
    e = verb_call(v, from, w.account, METHOD_MOVE_START, &op.base, NULL);
    if (e == ERR_EXISTS || e == ERR_LIMIT) {
        fprintf(stderr, "pillarbox ctl: account move %s: %s\n", name,
                e == ERR_LIMIT ? "too many accounts leave that shard now, 64; try again when some have"
                               : "it is moving already (see `pillarbox ctl account move --status`)");
        return 1;
    }
    if (e != OK) {
        return old_missing("account move", name, e, VERB_NO_USER);
    }
    if (no_wait) {
        return 0;
    }
    return wait_over(v, &w);
}

static int account_move_run(struct verb *v, int argc, char **argv)
{
    const char *to = ctl_option(&argc, argv, "--to-shard");
    bool no_wait = ctl_flag(&argc, argv, "--no-wait");
    if (ctl_flag(&argc, argv, "--status")) {
        if (argc == 0 && to == NULL) {
            return account_move_status(v);
        }
        return CTL_USAGE;
    }
    if (argc == 1 && to != NULL && ctl_out_form(v) != CTL_JSON) {
        return account_move_start(v, argv[0], to, no_wait);
    }
    return CTL_USAGE;
}

VERB(account_move) = {
    .name = "account move",
    .old_args = "ADDRESS --to-shard SHARD [--no-wait] | --status [--json]",
    .help = "move an account to another shard while its devices work, and wait for it; or list what is moving",
    .old_run = account_move_run,
};
