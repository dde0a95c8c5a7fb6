#include "frontend/sieve_host/script_plan.h"

#include <stdio.h>

#include "frontend/mail/submit_downgrade.h"
#include "frontend/sieve_host/script_dup_records.h"
#include "proto/base/piece.h"
#include "proto/mail/outcome.h"
#include "proto/mail/queue.h"
#include "proto/mail/special_use.h"
#include "proto/message/utf8.h"

#define QUOTED_BYTES_MAX 120
#define HOUR_S 3600

void script_plan_problem(struct script_plan *p, const struct sieve_action *action, const char *text, const char *what)
{
    struct slice quoted = slice_sub(slice_str(what), 0, QUOTED_BYTES_MAX);
    enum utf8_stop stop;
    if (p->failed != NULL || action == NULL || action->script == NULL) {
        return;
    }
    p->failed = action->script;
    p->problem = (struct sieve_problem){.line = action->line, .column = 1};
    (void)snprintf(p->problem.text, sizeof(p->problem.text), "%s: \"%.*s\"", text, (int)utf8_valid_bytes(quoted, &stop),
                   what);
    for (char *c = p->problem.text; *c != '\0'; c++) {
        if ((uint8_t)*c < ' ') {
            *c = '?';
        }
    }
}

/* --- copies --- */

static enum err copy_set_flags(struct arena *arena, const char *flags, Pb__OutcomeCopy *io)
{
    static const char *const names[] = {"\\Answered", "\\Flagged", "\\Deleted", "\\Seen", "\\Draft"}; /* by FLAG_* */
    io->keywords = arena_calloc(arena, OUTCOME_KEYWORDS_MAX, sizeof(char *));
    TRY_ALLOC(io->keywords);
    for (struct slice rest = slice_str(flags); rest.n > 0;) {
        struct slice flag = piece_take(&rest, ' ');
        for (unsigned bit = 0; bit < sizeof(names) / sizeof(names[0]); bit++) {
            io->flags |= (uint64_t)slice_ieq_str(flag, names[bit]) << bit;
        }
        if (flag.n == 0 || flag.p[0] == '\\' || io->n_keywords == OUTCOME_KEYWORDS_MAX) {
            continue;
        }
        io->keywords[io->n_keywords] = arena_slice_str(arena, flag);
        if (io->keywords[io->n_keywords++] == NULL) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

/* Storage looks for the Junk folder again when it commits, and makes it if it is missing. */
static void copy_set_junk(const struct script_plan *p, bool junk, Pb__OutcomeCopy *io)
{
    io->special_use = folders_use_to_request(p->host->backend, junk ? SPECIAL_USE_JUNK : SPECIAL_USE_NONE);
    io->by_use = io->special_use != SPECIAL_USE_NONE;
}

void script_plan_set_kept(const struct script_plan *p, Pb__OutcomeCopy *io)
{
    io->mailbox = (char *)(uintptr_t)p->recipient->mailbox;
    copy_set_junk(p, p->recipient->junk, io);
}

static bool is_junk_name(const char *name)
{
    return special_use_of_name(slice_str(name)) == SPECIAL_USE_JUNK;
}

/* A rule for spam must not fill INBOX because its folder is missing. */
static bool means_junk_folder(const struct script_plan *p, const struct sieve_copy *copy)
{
    return (copy->wants_junk || is_junk_name(copy->mailbox)) && backend_has(p->host->backend, FEATURE_SPECIAL_FOLDERS);
}

static enum err copy_to_missing_junk(struct script_plan *p, const struct sieve_copy *copy, Pb__OutcomeCopy *io)
{
    io->mailbox = arena_strdup(p->host->arena,
                               is_junk_name(copy->mailbox) ? copy->mailbox : special_use_name(SPECIAL_USE_JUNK, 0));
    TRY_ALLOC(io->mailbox);
    copy_set_junk(p, true, io);
    p->files_junk = true;
    return OK;
}

static enum err copy_to_new_folder(struct script_plan *p, const struct sieve_copy *copy, Pb__OutcomeCopy *io)
{
    struct slice use = slice_str(copy->special_use);
    io->mailbox = arena_strdup(p->host->arena, copy->mailbox);
    io->create = true;
    io->by_use = false;
    io->special_use = folders_use_of(slice_sub(use, 1, use.n));
    TRY_ALLOC(io->mailbox);
    p->files_junk = p->files_junk || copy->wants_junk ||
                    special_use_rank(SPECIAL_USE_JUNK, slice_str(copy->mailbox)) == SPECIAL_RANK_USUAL;
    return OK;
}

/* *io_account becomes the owner if the folder is in a share. */
static enum err copy_find_folder(struct script_plan *p, const struct sieve_action *action,
                                 const struct sieve_copy *copy, struct account_ref **io_account, Pb__OutcomeCopy *io)
{
    struct account_ref *account;
    struct folder found;
    enum err e = script_host_find_folder(p->host, slice_str(copy->mailbox), &account, &found);
    if (e == ERR_NOTFOUND && copy->create) {
        bool shared;
        TRY(script_host_create_shared(p->host, copy->mailbox, action != NULL, &shared, &account, &found));
        if (!shared) {
            return copy_to_new_folder(p, copy, io);
        }
    } else if (e == ERR_NOTFOUND && means_junk_folder(p, copy)) {
        return copy_to_missing_junk(p, copy, io);
    } else {
        TRY(e);
    }
    if (account != p->host->account && action == NULL) {
        return ERR_NOTFOUND;
    }
    *io_account = account;
    io->mailbox = found.name;
    const bool gets_use =
        copy->wants_junk && account == p->host->account && found.use == SPECIAL_USE_NONE && is_junk_name(found.name);
    const bool junk = found.use == SPECIAL_USE_JUNK || gets_use;
    copy_set_junk(p, junk, io);
    p->files_junk = p->files_junk || junk;
    return OK;
}

/* Leaves the folder of a keep in its place if there is none. */
static enum err copy_set_folder(struct script_plan *p, const struct sieve_action *action, const struct sieve_copy *copy,
                                struct account_ref **io_account, Pb__OutcomeCopy *io)
{
    enum err e = copy_find_folder(p, action, copy, io_account, io);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        const char *shown = copy->written;
        if (shown == NULL) {
            shown = copy->mailbox;
        }
        script_plan_problem(p, action, "there is no such folder", shown);
        return OK;
    }
    return e;
}

/* A folder that is named twice gets one copy. */
static enum err post_add(struct script_plan *p, const struct sieve_action *action, struct script_post post)
{
    for (uint32_t i = 0; i < p->n_posts; i++) {
        if (p->posts[i].owner->id.v == post.owner->id.v && strcmp(p->posts[i].copy->mailbox, post.copy->mailbox) == 0) {
            return OK;
        }
    }
    if (p->n_posts == SCRIPT_PENDING_MAX) {
        return ERR_LIMIT;
    }
    TRY(script_plan_version(p, action->header, &post.version));
    p->posts[p->n_posts++] = post;
    return OK;
}

enum err script_plan_copy(struct script_plan *p, const struct sieve_action *action, const struct sieve_copy *copy,
                          Pb__Outcome *io)
{
    struct arena *arena = p->host->arena;
    struct account_ref *account = p->host->account;
    if (io->copies == NULL) {
        io->copies = arena_calloc(arena, OUTCOME_COPIES_MAX, sizeof(Pb__OutcomeCopy *));
    }
    Pb__OutcomeCopy *row = arena_alloc(arena, sizeof(*row));
    if (io->copies == NULL || row == NULL) {
        return ERR_NOMEM;
    }
    if (io->n_copies == OUTCOME_COPIES_MAX) {
        return ERR_LIMIT;
    }
    pb__outcome_copy__init(row);
    if (action != NULL) {
        script_plan_set_kept(p, row);
    }
    if (copy->mailbox != NULL) {
        TRY(copy_set_folder(p, action, copy, &account, row));
    }
    if (copy->flags != NULL) {
        TRY(copy_set_flags(arena, copy->flags, row));
    }
    if (account != p->host->account) {
        return post_add(p, action, (struct script_post){.owner = account, .copy = row});
    }
    io->copies[io->n_copies++] = row;
    return OK;
}

bool script_plan_has_copies(const struct script_plan *p)
{
    for (uint32_t i = 0; i < p->n_versions; i++) {
        if (p->versions[i].outcome.n_copies > 0) {
            return true;
        }
    }
    return p->skips_copies || p->n_posts > 0;
}

/* --- duplicate records --- */

static enum err key_of_dup_record(struct arena *arena, struct slice text, ProtobufCBinaryData *out)
{
    struct u128 key = script_dup_records_key(text);
    uint8_t *bytes = arena_dup(arena, key.b, sizeof(key.b));
    TRY_ALLOC(bytes);
    *out = (ProtobufCBinaryData){.len = sizeof(key.b), .data = bytes};
    return OK;
}

enum err script_plan_dup_records(struct script_plan *p, const struct sieve_dup_record *dup_records, uint32_t n,
                                 Pb__Outcome *io)
{
    if (n > OUTCOME_DUP_RECORDS_MAX) {
        return ERR_LIMIT;
    }
    Pb__OutcomeDupRecord *rows = arena_calloc(p->host->arena, n + 1, sizeof(*rows));
    io->dup_records = arena_calloc(p->host->arena, n + 1, sizeof(Pb__OutcomeDupRecord *));
    if (rows == NULL || io->dup_records == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = 0; i < n; i++) {
        if (dup_records[i].seconds == 0) {
            continue;
        }
        pb__outcome_dup_record__init(&rows[i]);
        TRY(key_of_dup_record(p->host->arena, dup_records[i].key, &rows[i].key));
        rows[i].seconds = dup_records[i].seconds;
        rows[i].renew = dup_records[i].renew;
        io->dup_records[io->n_dup_records++] = &rows[i];
    }
    return OK;
}

enum err script_plan_unless(struct script_plan *p, Pb__Outcome *io)
{
    io->unless = arena_calloc(p->host->arena, io->n_dup_records + 1, sizeof(*io->unless));
    TRY_ALLOC(io->unless);
    for (io->n_unless = 0; io->n_unless < io->n_dup_records; io->n_unless++) {
        io->unless[io->n_unless] = io->dup_records[io->n_unless]->key;
    }
    return OK;
}

/* Storage counts, so the limit holds however many deliveries are under way. It is read here to say why. */
enum err script_plan_count(struct script_plan *p, const char *name, uint32_t add, uint32_t max, Pb__Outcome *io)
{
    uint32_t count;
    if (max == 0 || add == 0) {
        return OK;
    }
    TRY(script_dup_records_read(p->host->backend, p->host->account, slice_str(name), &count));
    if (count > max || add > max - count) {
        return ERR_THROTTLED;
    }
    io->count = arena_alloc(p->host->arena, sizeof(*io->count));
    TRY_ALLOC(io->count);
    pb__outcome_count__init(io->count);
    io->count->seconds = HOUR_S;
    io->count->add = add;
    io->count->max = max;
    return key_of_dup_record(p->host->arena, slice_str(name), &io->count->key);
}

/* --- a result --- */

enum err script_plan_version(struct script_plan *p, struct slice header, struct script_version **out)
{
    uint32_t i = 0;
    uint32_t headers = 0;
    if (p->mail->content != NULL &&
        p->mail->content->state == SPOOLED_CUT) { /* its end is not known, so it cannot be changed */
        header = p->job->message->header;
    }
    while (i < p->n_versions && !slice_eq(p->versions[i].header, header)) {
        headers += !p->versions[i++].downgraded;
    }
    if (headers == SCRIPT_HEADERS_MAX && i == p->n_versions) {
        return ERR_LIMIT;
    }
    if (i == p->n_versions) {
        p->versions[p->n_versions++] = (struct script_version){.header = header, .outcome = PB__OUTCOME__INIT};
    }
    *out = &p->versions[i];
    return OK;
}

enum err script_plan_content(const struct script_plan *p, const struct script_version *v,
                             struct spooled_message *scratch, struct spooled_message *out)
{
    const struct spooled_message mail = spooled_with_header(p->mail->content, v->header);
    if (!v->downgraded) {
        *out = mail;
        return OK;
    }
    TRY(submit_downgrade(&mail, (p->mail->flags & QUEUE_FLAG_UTF8) != 0, scratch));
    *out = *scratch;
    return OK;
}
