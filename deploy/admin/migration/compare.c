#include "deploy/admin/migration/compare.h"

#include <inttypes.h>

#include "deploy/admin/migration/import/import.h"
#include "deploy/admin/migration/import/size_check.h"
#include "deploy/admin/migration/special_folders.h"
#include "deploy/admin/readers/lists.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"

struct comparison {
    struct account_job *job;
    struct job_copy copy;
    bool octets;
};

static void comparison_fini(struct comparison *c)
{
    job_copy_close(&c->copy);
}

/* --- messages --- */

enum difference { DIFF_MISSING, DIFF_EXTRA, DIFF_DATE, DIFF_SIZE, DIFF_FLAGS, DIFF_UIDL, DIFF_OCTETS, DIFF_KINDS };

static const char *const difference_texts[DIFF_KINDS] = {
    [DIFF_MISSING] = "messages that only the source has",
    [DIFF_EXTRA] = "messages that the source lacks",
    [DIFF_DATE] = "messages with another date than at the source",
    [DIFF_SIZE] = "messages with another size than at the source",
    [DIFF_FLAGS] = "messages with other flags than at the source",
    [DIFF_UIDL] = "messages with another UIDL than at the source",
    [DIFF_OCTETS] = "messages with other octets than at the source",
};

struct folder_comparison {
    struct comparison *comparison;
    const struct reader_folder *at_source;
    const struct reader_folder *at_copy;
    struct reader_list source;
    struct reader_list copy;
    uint64_t *hashes; /* of the bodies, for each message of `source` */
    struct arena arena;
    struct {
        size_t n;
        uint32_t first_uid;
    } found[DIFF_KINDS];
};

static void folder_comparison_fini(struct folder_comparison *f)
{
    arena_fini(&f->arena);
}

static void difference_note(struct folder_comparison *f, bool differs, enum difference kind, uint32_t uid)
{
    if (differs && f->found[kind].n++ == 0) {
        f->found[kind].first_uid = uid;
    }
}

static void messages_compare(struct folder_comparison *f)
{
    for (const struct reader_message *m = f->source.messages; m < f->source.messages + f->source.n; m++) {
        const struct reader_message *copy = lists_message_find(&f->copy, m->uid);
        Pb__Pop3Entry entry;
        if (copy == NULL) {
            difference_note(f, !m->empty, DIFF_MISSING, m->uid);
            continue;
        }
        difference_note(f, m->internal_s != copy->internal_s, DIFF_DATE, m->uid);
        difference_note(f, !lists_same_size(m, copy), DIFF_SIZE, m->uid);
        difference_note(f, !lists_same_flags(m, copy), DIFF_FLAGS, m->uid);
        if (strcmp(f->at_source->name, "INBOX") == 0 && import_pop3_entry(m, &entry)) {
            difference_note(f, !slice_eq_str(slice_str(m->uidl), copy->uidl), DIFF_UIDL, m->uid);
        }
    }
    for (const struct reader_message *m = f->copy.messages; m < f->copy.messages + f->copy.n; m++) {
        difference_note(f, lists_message_find(&f->source, m->uid) == NULL, DIFF_EXTRA, m->uid);
    }
}

/* --- POP3 --- */

static bool is_in_both_maildrops(const struct folder_comparison *f, uint32_t uid)
{
    const struct reader_message *m = lists_message_find(&f->source, uid);
    Pb__Pop3Entry entry;
    return m != NULL && import_pop3_entry(m, &entry) && lists_message_find(&f->copy, uid) != NULL;
}

static enum err pop3_compare(struct folder_comparison *f)
{
    struct account_job *j = f->comparison->job;
    struct mail_reader *cluster = f->comparison->copy.reader;
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    TRY(job_pop3_read(j, &f->source, &f->copy, &f->arena));
    TRY(job_fail_why(j, cluster->ops->pop3(cluster, &f->copy, &f->arena, &why), "INBOX", &why));
    struct reader_message **theirs = lists_pop3_order(&f->source, &f->arena);
    struct reader_message **ours = lists_pop3_order(&f->copy, &f->arena);
    if (theirs == NULL || ours == NULL) {
        return job_fail_why(j, ERR_NOMEM, "INBOX", &why);
    }
    for (; *theirs != NULL; theirs++) {
        if (!is_in_both_maildrops(f, (*theirs)->uid)) {
            continue;
        }
        while (!is_in_both_maildrops(f, (*ours)->uid)) {
            ours++;
        }
        if ((*ours++)->uid != (*theirs)->uid) {
            job_problem(j,
                        "INBOX: the POP3 order differs from the order on the old server, starting at the message with "
                        "UID %" PRIu32,
                        (*theirs)->uid);
            break;
        }
    }
    return OK;
}

/* --- bodies --- */

static uint64_t *hash_place(struct folder_comparison *f, uint32_t uid)
{
    return &f->hashes[lists_message_find(&f->source, uid) - f->source.messages];
}

static uint64_t body_hash(struct folder_comparison *f, const struct reader_body *body)
{
    if (body->err == OK) {
        return hash_table_key(body->octets.p, body->octets.n);
    }
    job_problem(f->comparison->job, "%s: the message with UID %" PRIu32 " cannot be compared: %s", f->at_source->name,
                body->message->uid, body->err == ERR_EXPUNGED ? err_text(body->err) : body->why);
    return 0;
}

static enum err source_body_note(void *user, const struct reader_body *body)
{
    *hash_place(user, body->message->uid) = body_hash(user, body);
    return OK;
}

static enum err copy_body_compare(void *user, const struct reader_body *body)
{
    const uint64_t theirs = *hash_place(user, body->message->uid);
    const uint64_t ours = body_hash(user, body);
    difference_note(user, theirs != 0 && ours != 0 && theirs != ours, DIFF_OCTETS, body->message->uid);
    return OK;
}

static enum err bodies_compare(struct folder_comparison *f, struct buf *why)
{
    struct mail_reader *source = f->comparison->job->source;
    struct mail_reader *cluster = f->comparison->copy.reader;
    const struct reader_message **theirs = arena_calloc(&f->arena, f->source.n + 1, sizeof(void *));
    const struct reader_message **ours = arena_calloc(&f->arena, f->source.n + 1, sizeof(void *));
    size_t n = 0;
    f->hashes = arena_calloc(&f->arena, f->source.n + 1, sizeof(*f->hashes));
    if (theirs == NULL || ours == NULL || f->hashes == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < f->source.n; i++) {
        theirs[n] = &f->source.messages[i];
        ours[n] = lists_message_find(&f->copy, theirs[n]->uid);
        n += ours[n] != NULL;
    }
    if (n == 0) {
        return OK;
    }
    TRY(source->ops->bodies(source, f->at_source, theirs, n, source_body_note, f, why));
    return cluster->ops->bodies(cluster, f->at_copy, ours, n, copy_body_compare, f, why);
}

/* --- folders --- */

static enum err folder_lists_compare(struct folder_comparison *f, struct buf *why)
{
    struct account_job *j = f->comparison->job;
    struct mail_reader *cluster = f->comparison->copy.reader;
    const char *name = f->at_source->name;
    TRY(j->source->ops->list(j->source, f->at_source, &f->arena, &f->source, why));
    TRY(cluster->ops->list(cluster, f->at_copy, &f->arena, &f->copy, why));
    if (f->source.uidvalidity != 0 && f->source.uidvalidity != f->copy.uidvalidity) {
        job_problem(j, "%s: UIDVALIDITY is %" PRIu32 " at the source and %" PRIu32 " here", name, f->source.uidvalidity,
                    f->copy.uidvalidity);
        return OK;
    }
    if (f->source.uidnext != f->copy.uidnext) {
        job_problem(j, "%s: UIDNEXT is %" PRIu32 " at the source and %" PRIu32 " here", name, f->source.uidnext,
                    f->copy.uidnext);
    }
    SCOPED(size_check_fini) struct size_check sizes = size_check_make(j, name);
    if (size_check_copies(&sizes, &f->source, &f->comparison->copy, &f->copy) != OK ||
        (strcmp(name, "INBOX") == 0 && pop3_compare(f) != OK)) {
        return OK;
    }
    messages_compare(f);
    if (!f->comparison->octets) {
        return OK;
    }
    return bodies_compare(f, why);
}

static void folder_compare(struct comparison *c, const struct reader_folder *at_source,
                           const struct reader_folder *at_copy)
{
    SCOPED(folder_comparison_fini)
    struct folder_comparison f = {.comparison = c, .at_source = at_source, .at_copy = at_copy};
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    arena_init(&f.arena, JOB_LIST_BYTES_MAX);
    job_fail_why(c->job, folder_lists_compare(&f, &why), at_source->name, &why);
    for (size_t kind = 0; kind < DIFF_KINDS; kind++) {
        if (f.found[kind].n > 0) {
            job_problem(c->job, "%s: %s: %zu, the first with UID %" PRIu32, at_source->name, difference_texts[kind],
                        f.found[kind].n, f.found[kind].first_uid);
        }
    }
}

/* --- names --- */

/* Tells what `a` has and `b` lacks. */
static void names_compare(struct account_job *j, const struct reader_account *a, const struct reader_account *b,
                          const char *where)
{
    for (size_t i = 0; i < a->n_folders; i++) {
        if (!a->folders[i].noselect && lists_mailbox_find(b, a->folders[i].name) == NULL &&
            !special_folders_is_added(j, a, a->folders[i].name)) {
            job_problem(j, "%s: the folder exists only %s", a->folders[i].name, where);
        }
    }
    for (size_t i = 0; i < a->n_subscriptions; i++) {
        if (!lists_is_subscribed(b, a->subscriptions[i]) && !special_folders_is_added(j, a, a->subscriptions[i])) {
            job_problem(j, "%s: the folder is subscribed only %s", a->subscriptions[i], where);
        }
    }
    for (size_t i = 0; i < a->n_scripts && b->has_scripts; i++) {
        if (lists_script_find(b, a->scripts[i].name) == NULL) {
            job_problem(j, "the script '%s' exists only %s", a->scripts[i].name, where);
        }
    }
}

static void scripts_compare(struct comparison *c)
{
    const struct reader_account *source = &c->job->at_source;
    for (const struct reader_script *s = source->scripts; s != NULL && s < source->scripts + source->n_scripts; s++) {
        const struct reader_script *copy = lists_script_find(&c->copy.account, s->name);
        if (copy != NULL && !slice_eq(s->text, copy->text)) {
            job_problem(c->job, "the script '%s' has a different text in this cluster than on the old server", s->name);
        }
        if (copy != NULL && s->active != copy->active) {
            job_problem(c->job, "the script '%s' is active only %s", s->name, s->active ? "at the source" : "here");
        }
    }
}

void compare_account(struct account_job *j, bool octets)
{
    SCOPED(comparison_fini) struct comparison c = {.job = j, .octets = octets};
    if (job_copy_open(j, &c.copy) != OK) {
        return;
    }
    names_compare(j, &j->at_source, &c.copy.account, "at the source");
    names_compare(j, &c.copy.account, &j->at_source, "here");
    scripts_compare(&c);
    for (size_t i = 0; i < j->at_source.n_folders; i++) {
        const struct reader_folder *folder = &j->at_source.folders[i];
        const struct reader_folder *copy = lists_mailbox_find(&c.copy.account, folder->name);
        if (!folder->noselect && copy != NULL) {
            folder_compare(&c, folder, copy);
        }
    }
}
