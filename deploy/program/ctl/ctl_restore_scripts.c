/* Brings an account's Sieve scripts back from a backup. Scripts that the account has now stay as they are. */
#include <stdio.h>

#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_restore.h"
#include "deploy/program/verbs/sieve/sieve.h"
#include "deploy/program/ctl/ctl_text.h"
#include "frontend/backend/backend_lent.h"
#include "proto/base/scope.h"
#include "proto/rpc/level.h"
#include "storage/mailbox/pb.h"

#define SAVED_ARENA_BYTES (16 * 1024 * 1024)

struct saved_scripts {
    const struct mail_side *side;
    struct account_ref account;
    struct backend *backend;
    struct verb_scripts all;
    struct arena arena;
};

static enum err saved_call(void *user, const struct backend_request *req, struct buf *meta, struct buf *attach)
{
    const struct saved_scripts *saved = user;
    ProtobufCMessage *reply;
    TRY(mail_ask(saved->side, req->method, req->message, slice_str(""), &reply, attach));
    return pb_pack(reply, meta);
}

static void saved_scripts_fini(struct saved_scripts *saved)
{
    if (saved->backend != NULL) {
        backend_close(saved->backend);
    }
    arena_fini(&saved->arena);
}

/* A script that does not compile any more comes back without a program, so that its owner can mend it. */
static enum err script_restore(struct saved_scripts *saved, struct verb_sieve *to, const struct script_info *script)
{
    struct slice text;
    struct sieve_problem problem;
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    TRY(script_store_get(saved->backend, &saved->account, script->name, &saved->arena, &text));
    if (sieve_compile(text, &program, &problem) != OK) {
        buf_reset(&program);
    }
    to->before = "";
    to->after = verb_sieve_words(to, script);
    return script_store_put(to->backend, &to->account, script->name, text, buf_slice(&program));
}

static void script_fate_print(const char *name, const char *fate)
{
    fputs("Sieve script ", stdout);
    ctl_text(name);
    printf("\t%s\n", fate);
}

/* Only a user who has lost all scripts gets one activated: nobody else expects its forwards and replies. */
static enum err scripts_restore(struct saved_scripts *saved, struct verb_sieve *to)
{
    struct verb_scripts now;
    TRY(verb_scripts_list(to, &now));
    for (size_t i = 0; i < saved->all.n; i++) {
        const struct script_info *script = &saved->all.list[i];
        if (verb_scripts_named(&now, script->name) != NULL) {
            script_fate_print(script->name, "already there");
            continue;
        }
        TRY(script_restore(saved, to, script));
        if (script->active && now.n == 0 && verb_name_same(to->verb, saved->side->user, to->owner)) {
            TRY(verb_scripts_activate(to, &now, script->name, script_store_activate_soon));
            script_fate_print(script->name, "restored and active");
        } else {
            script_fate_print(script->name, "restored");
        }
    }
    return OK;
}

enum err ctl_restore_scripts(const struct mail_side *from, const struct mail_side *to)
{
    SCOPED(saved_scripts_fini) struct saved_scripts saved = {.side = from, .account = {.id = from->account}};
    SCOPED(verb_sieve_close) struct verb_sieve target = {.backend = NULL};
    const struct backend_lender lender = {.call = saved_call, .user = &saved, .level = LEVEL_NOW};
    arena_init(&saved.arena, SAVED_ARENA_BYTES);
    TRY(backend_open_lent(&lender, &saved.backend));
    TRY(script_store_list(saved.backend, &saved.account, &saved.arena, &saved.all.list, &saved.all.n));
    if (saved.all.n == 0) {
        return OK;
    }
    if (!verb_sieve_open(to->verb, "restore", to->user, &target)) {
        return ERR_UNAVAILABLE;
    }
    return scripts_restore(&saved, &target);
}
