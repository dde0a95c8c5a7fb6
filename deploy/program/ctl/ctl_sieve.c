#include "deploy/program/ctl/ctl_sieve.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_nodes.h"
#include "deploy/program/ctl/ctl_text.h"
#include "frontend/backend/backend_lent.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/rpc/level.h"
#include "proto/rpc/script.h"
#include "proto/schema/script.pb-c.h"
#include "storage/mailbox/pb.h"

#define LINE_BYTES_MAX 4096

/* --- the backend --- */

static bool changes_a_script(const struct backend_request *req)
{
    if (req->method != METHOD_SCRIPT_PUT) {
        return req->method == METHOD_SCRIPT_ACTIVATE || req->method == METHOD_SCRIPT_DELETE;
    }
    const Pb__OpScriptPut *op = (const Pb__OpScriptPut *)(const void *)req->message;
    return op->offset + op->piece.len == (size_t)op->program_bytes + op->text_bytes;
}

static enum err lent_exchange(const struct ctl_sieve *s, const struct backend_request *req, struct buf *meta,
                              struct buf *attach)
{
    ProtobufCMessage *reply = NULL;
    const struct ctl_exchange x = {.shard = req->shard,
                                   .account = req->account,
                                   .method = req->method,
                                   .message = req->message,
                                   .out_reply = &reply,
                                   .out_attach = attach};
    if (changes_a_script(req)) {
        ctl_audit(s->ctl, s->owner, s->before, s->after);
    }
    if (method_info(req->method)->write) {
        TRY(ctl_level_write(s->ctl, LEVEL_SIEVE, &x));
    } else {
        TRY(ctl_exchange(s->ctl, &x));
    }
    if (reply == NULL) {
        return OK;
    }
    return pb_pack(reply, meta);
}

static enum err lent_call(void *user, const struct backend_request *req, struct buf *meta, struct buf *attach)
{
    struct ctl_sieve *s = user;
    struct arena commands = s->ctl->arena; /* replies get an arena of their own: a script may ask many questions */
    arena_init(&s->ctl->arena, commands.limit_bytes);
    enum err e = lent_exchange(s, req, meta, attach);
    arena_fini(&s->ctl->arena);
    s->ctl->arena = commands;
    return e;
}

static enum err sieve_backend_open(struct ctl_sieve *s)
{
    const Pb__ReadMapResult *map;
    TRY(ctl_map(s->ctl, &map));
    struct backend_lender lender = {.call = lent_call, .user = s, .level = (uint8_t)ctl_level_of(map)};
    if (map->wall_ms != 0) {
        lender.clock_ahead_ms = (int64_t)(clock_wall_ms(clock_system()) - map->wall_ms) + map->clock_ms;
    }
    return backend_open_lent(&lender, &s->backend);
}

/* --- the subject --- */

static bool subject_is_user(struct ctl_sieve *s)
{
    const Pb__ResolvedTarget *t;
    if (!ctl_address_check(s->verb, s->owner, false)) {
        return false;
    }
    enum err e = ctl_account_find(s->ctl, s->owner, &t);
    if (e != OK) {
        ctl_user_missing(s->ctl, s->verb, s->owner, e);
        return false;
    }
    s->account = (struct account_ref){.id = {t->account}, .shard = {t->shard}};
    snprintf(s->account.name, sizeof(s->account.name), "%s", t->name);
    s->owner = s->account.name;
    return true;
}

static bool subject_is_global(struct ctl_sieve *s)
{
    if (strcmp(s->owner, "*") == 0) {
        snprintf(s->account.name, sizeof(s->account.name), "postmaster");
        return true;
    }
    if (!ctl_domain_check(s->verb, s->owner)) {
        return false;
    }
    enum err e = ctl_domain_find(s->ctl, s->owner, &s->owner);
    if (e != OK) {
        ctl_missing(s->verb, s->owner, e, CTL_NO_SUCH_DOMAIN);
        return false;
    }
    snprintf(s->account.name, sizeof(s->account.name), "postmaster@%s", s->owner);
    return true;
}

bool ctl_sieve_open(struct ctl *c, const char *verb, const char *subject, struct ctl_sieve *out)
{
    *out = (struct ctl_sieve){
        .ctl = c, .verb = verb, .owner = subject, .global = !mail_address_has_at(slice_str(subject))};
    if ((out->global && !subject_is_global(out)) || (!out->global && !subject_is_user(out))) {
        return false;
    }
    enum err e = sieve_backend_open(out);
    if (e != OK) {
        ctl_fail(verb, out->owner, e);
    }
    return e == OK;
}

void ctl_sieve_close(struct ctl_sieve *s)
{
    if (s->backend != NULL) {
        backend_close(s->backend);
    }
}

/* --- refusals --- */

int ctl_sieve_refuse(const struct ctl_sieve *s, const char *why)
{
    SCOPED_BUF(line, LINE_BYTES_MAX);
    if (why == NULL || ctl_text_append(&line, why) != OK) {
        return ctl_fail(s->verb, s->owner, ERR_LIMIT);
    }
    fprintf(stderr, "pillarbox ctl: %s %s: %.*s\n", s->verb, s->owner, (int)line.len, (const char *)buf_slice(&line).p);
    return 1;
}

int ctl_sieve_fail(const struct ctl_sieve *s, const char *name, enum err e)
{
    struct arena *arena = &s->ctl->arena;
    if (e == ERR_NOTFOUND) {
        return ctl_sieve_refuse(
            s, arena_printf(arena, "there is no script \"%.600s\" (see `pillarbox ctl sieve list`)", name));
    }
    if (e == ERR_LOCKED) {
        return ctl_sieve_refuse(s,
                                "the script is active; activate another one, or run `pillarbox ctl sieve deactivate`");
    }
    if (e == ERR_LIMIT && s->global) {
        return ctl_sieve_refuse(
            s, arena_printf(arena, "its global scripts may have %d KiB together", SCRIPT_GLOBALS_BYTES_MAX / 1024));
    }
    if (e == ERR_LIMIT || e == ERR_QUOTA) {
        return ctl_sieve_refuse(s, arena_printf(arena, "a user may have %d scripts, with %d MiB together", SCRIPTS_MAX,
                                                SCRIPTS_TEXT_BYTES_MAX / (1024 * 1024)));
    }
    return ctl_level_fail(s->verb, s->owner, e);
}

/* --- scripts --- */

enum err ctl_scripts_list(struct ctl_sieve *s, struct ctl_scripts *out)
{
    if (s->global) {
        return ctl_sieve_global_list(s, out);
    }
    return script_store_list(s->backend, &s->account, &s->ctl->arena, &out->list, &out->n);
}

const struct script_info *ctl_scripts_named(const struct ctl_scripts *all, const char *name)
{
    for (size_t i = 0; name != NULL && i < all->n; i++) {
        if (strcmp(all->list[i].name, name) == 0) {
            return &all->list[i];
        }
    }
    return NULL;
}

const struct script_info *ctl_scripts_active(const struct ctl_scripts *all)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->list[i].active) {
            return &all->list[i];
        }
    }
    return NULL;
}

enum err ctl_sieve_active_name(struct ctl *c, struct shard_id shard, struct account_id account, const char **out)
{
    struct ctl_scripts all;
    SCOPED(ctl_sieve_close) struct ctl_sieve s = {.ctl = c, .account = {.id = account, .shard = shard}};
    TRY(sieve_backend_open(&s));
    TRY(ctl_scripts_list(&s, &all));
    const struct script_info *active = ctl_scripts_active(&all);
    *out = NULL;
    if (active != NULL) {
        *out = active->name;
    }
    return OK;
}

static const struct script_info *script_meant(struct ctl_sieve *s, const struct ctl_scripts *all, const char *word)
{
    if (word != NULL && ctl_scripts_named(all, word) != NULL) {
        return ctl_scripts_named(all, word);
    }
    if (word != NULL) {
        return ctl_scripts_named(all, ctl_script_file_name(&s->ctl->arena, word));
    }
    if (all->n == 1) {
        return &all->list[0];
    }
    if (s->global) {
        return NULL;
    }
    return ctl_scripts_active(all);
}

bool ctl_sieve_choose(struct ctl_sieve *s, const char *word, struct ctl_scripts *out_all, const char **out)
{
    enum err e = ctl_scripts_list(s, out_all);
    if (e != OK) {
        ctl_fail(s->verb, s->owner, e);
        return false;
    }
    const struct script_info *script = script_meant(s, out_all, word);
    if (script != NULL) {
        *out = script->name;
    } else if (word != NULL) {
        ctl_sieve_fail(s, word, ERR_NOTFOUND);
    } else if (out_all->n == 0) {
        ctl_sieve_refuse(s, "there are no scripts (see `pillarbox ctl sieve put`)");
    } else {
        ctl_sieve_refuse(s, "name one of the scripts (see `pillarbox ctl sieve list`)");
    }
    return script != NULL;
}

const char *ctl_sieve_words(const struct ctl_sieve *s, const struct script_info *script)
{
    if (script == NULL) {
        return "";
    }
    return arena_printf(&s->ctl->arena, "bytes=%u script=%s", script->bytes, script->name);
}

enum err ctl_scripts_activate(struct ctl_sieve *s, const struct ctl_scripts *all, const char *name,
                              enum err (*activate)(struct backend *, struct account_ref *, const char *))
{
    const struct script_info *active = ctl_scripts_active(all);
    s->before = "";
    s->after = "";
    if (active != NULL) {
        s->before = arena_printf(&s->ctl->arena, "active=%s", active->name);
    }
    if (name[0] != '\0') {
        s->after = arena_printf(&s->ctl->arena, "active=%s", name);
    }
    return activate(s->backend, &s->account, name);
}
