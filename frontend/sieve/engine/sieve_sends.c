/* Finds the commands by which a program sends or files mail, and the scripts that it includes. */
#include "frontend/sieve/compose/generated_mailto.h"
#include "frontend/sieve/engine/sieve_program.h"
#include "proto/base/scope.h"

struct sends {
    enum err (*visit)(void *user, const struct sieve_send *send);
    void *user;
};

static enum err address_visit(const struct sends *s, struct slice text, bool computed)
{
    return s->visit(s->user, &(struct sieve_send){SIEVE_SEND_TO, text, computed});
}

static enum err redirect_visit(const struct sends *s, struct slice text)
{
    struct sieve_given_address given;
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    TRY(sieve_given_address_parse(text, &arena, &given));
    return address_visit(s, slice_str(given.address), false);
}

static enum err notify_visit(const struct sends *s, struct slice method)
{
    struct mailto uri;
    const char *why;
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    TRY(mailto_parse(method, &arena, &uri, &why));
    for (enum mailto_role role = MAILTO_TO; role <= MAILTO_BCC; role++) {
        for (size_t i = 0; i < uri.addresses[role].n; i++) {
            TRY(address_visit(s, slice_str(uri.addresses[role].all[i].address), false));
        }
    }
    return OK;
}

/* ERR_INVAL: its argument is wrong, so a run sends nothing by it. */
static enum err command_visit(const struct sends *s, const struct sieve_skipped_call *call)
{
    const bool redirects = slice_ieq_str(call->name, "redirect");
    const bool notifies = slice_ieq_str(call->name, "notify");
    if ((redirects || notifies) && call->has_variables) {
        return address_visit(s, call->text, true);
    }
    if (redirects) {
        return redirect_visit(s, call->text);
    }
    if (notifies) {
        return notify_visit(s, call->text);
    }
    if (slice_ieq_str(call->name, "vacation")) {
        return s->visit(s->user, &(struct sieve_send){SIEVE_SEND_REPLY, slice_str(""), false});
    }
    if (slice_ieq_str(call->name, "fileinto")) {
        return s->visit(s->user, &(struct sieve_send){SIEVE_SEND_FILE, call->text, call->has_variables});
    }
    if (slice_ieq_str(call->name, "include")) {
        return s->visit(
            s->user, &(struct sieve_send){call->tagged ? SIEVE_SEND_GLOBAL : SIEVE_SEND_PERSONAL, call->text, false});
    }
    return OK;
}

enum err sieve_program_sends(struct slice program, enum err (*visit)(void *user, const struct sieve_send *send),
                             void *user)
{
    const struct sends s = {visit, user};
    struct reader code = reader_make(slice_sub(program, SIEVE_PROGRAM_HEAD_BYTES, program.n));
    while (reader_left(&code) > 0) {
        struct sieve_skipped_call call = {.name = slice_str("")};
        const uint8_t operation = reader_u8(&code);
        if (operation <= SIEVE_OP_BLOCK) {
            call = sieve_program_skip_call(&code, "global");
        }
        if (operation == SIEVE_OP_BLOCK || operation >= SIEVE_OP_JUMP) {
            (void)reader_le32(&code);
        }
        if (code.failed) {
            return ERR_HERE(ERR_CORRUPT);
        }
        const enum err e = command_visit(&s, &call);
        if (e != ERR_INVAL) {
            TRY(e);
        }
    }
    return OK;
}
