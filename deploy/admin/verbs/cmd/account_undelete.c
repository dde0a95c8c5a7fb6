#include <inttypes.h>
#include <stdlib.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/kept.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/config/local_time.h"
#include "proto/base/bytes.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/name.h"

#define ROW_BYTES 12 /* OpUndelete.rows: le64 ms, le32 UID */
#define NAMED_FOLDERS_MAX 20
#define FOUND_BYTES_MAX ((size_t)1 << 30)

static enum err folder_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct name_path path;
    (void)out;
    if (name_split(slice_str(text), &path) == ERR_INVAL) {
        return verb_refuse(
            v, p->name,
            CODED("undelete.bad_folder",
                  "the folder name must be valid UTF-8, and must not contain control characters or empty "
                  "levels (as in `a//b`)"));
    }
    return OK;
}

static const struct verb_param account_undelete_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user whose messages are to be restored."},
    {"list", PARAM_FLAG, PARAM_OPTION, "List the deleted messages instead of restoring them. Not available in the API.",
     .role = ROLE_OPERATOR},
    VERB_KEPT_PARAMS,
    {"id", PARAM_TEXT, PARAM_OPTION | PARAM_REPEATED | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Restore only the messages that have these ids, as listed by `deleted messages`.", .excludes = "list",
     .member = "ids"},
    {"into", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,
     "Restore the messages into this folder instead of their original folders.", .label = "FOLDER", .otherwise = "",
     .check = folder_check},
    {NULL},
};

/* Of `list`. */
static const struct verb_cell account_undelete_rows[] = {
    {"expunged", CELL_TEXT, "Local time at which the message was expunged."},
    {"mailbox", CELL_TEXT, "Folder from which the message was expunged."},
    {"date", CELL_TEXT, "IMAP internal date of the message, in local time."},
    {"size", CELL_BYTES, "Size of the message."},
    {"from", CELL_TEXT, "Decoded From header field of the message."},
    {"subject", CELL_TEXT, "Decoded Subject header field of the message."},
    {NULL},
};

static const struct verb_cell account_undelete_fields[] = {
    {"found", CELL_NUMBER, "Number of expunged messages that matched the request's filters.", .only = FORM_DATA},
    {"restored", CELL_NUMBER, "Number of messages that were restored.", .only = FORM_DATA},
    {"copies", CELL_NUMBER,
     "Number of deleted copies that were left out because the request lacks `copies`. Omitted if there are none.",
     .only = FORM_DATA, .optional = true},
    {"mailboxes", CELL_TEXTS,
     "Present names of up to 20 folders to which messages have returned. Omitted if there are none, or with `into`.",
     .only = FORM_DATA, .optional = true},
    {NULL},
};

struct undelete {
    struct verb *verb;
    const char *user;
    const char *into;
    struct verb_kept_walk walk;
    struct buf chosen; /* struct verb_kept_key each, sorted; empty: all are */
    struct buf found;  /* the same, of those that can come back */
    struct verb_progress progress;
    size_t n_folders;
    uint64_t folders[NAMED_FOLDERS_MAX]; /* The ids of the first mailboxes that have got messages. */
    size_t n_names;
    char *names[NAMED_FOLDERS_MAX];
    struct arena arena; /* Holds the names. */
};

/* --- what there is --- */

static enum err kept_row(struct verb *v, const struct verb_kept *kept, void *user)
{
    char gone[32];
    char date[32];
    (void)user;
    local_time_format((int64_t)(kept->key.ms / 1000), gone);
    local_time_format(kept->internal_s, date);
    VERB_ROW(v, {"expunged", .text = gone}, {"mailbox", .text = arena_slice_str(&v->arena, kept->mailbox)},
             {"date", .text = date}, {"size", .number = kept->size}, {"from", .text = verb_kept_header(v, kept->from)},
             {"subject", .text = verb_kept_header(v, kept->subject)});
    return OK;
}

static void undelete_copies_warn(const struct undelete *u)
{
    if (u->walk.copies > 0 && !u->walk.with_copies && verb_form(u->verb) != FORM_DATA) {
        verb_warn(u->verb,
                  CODED("undelete.copies_left_out copies",
                        "%" PRIu64
                        " deleted copies were left out, because a folder still has their messages or had them "
                        "later; --copies includes them"),
                  u->walk.copies);
    }
}

/* Senders and subjects are the user's own business, so looking at them is on record. */
static enum err account_undelete_list(struct undelete *u)
{
    TRY(verb_audit_access(u->verb, u->user, "read=expunged"));
    verb_list(u->verb, NULL);
    TRY(verb_kept_all(u->verb, &u->walk, kept_row, NULL));
    undelete_copies_warn(u);
    return OK;
}

static int by_mailbox_and_uid(const void *a, const void *b)
{
    const struct verb_kept_key *x = a;
    const struct verb_kept_key *y = b;
    if (x->mailbox != y->mailbox) {
        return (x->mailbox > y->mailbox) - (x->mailbox < y->mailbox);
    }
    return (x->uid > y->uid) - (x->uid < y->uid);
}

static struct verb_kept_key *keys_sort(struct buf *keys, size_t *out_n)
{
    struct verb_kept_key *all = (void *)(uintptr_t)buf_slice(keys).p; /* allocated, so aligned */
    *out_n = keys->len / sizeof(*all);
    if (*out_n > 0) {
        qsort(all, *out_n, sizeof(*all), by_mailbox_and_uid);
    }
    return all;
}

/* Also narrows the walk to their times. */
static enum err chosen_take(struct undelete *u)
{
    const struct verb_texts ids = verb_texts(u->verb, "id");
    Pb__ReadKept *request = &u->walk.request;
    uint64_t first_ms = UINT64_MAX;
    uint64_t last_ms = 0;
    size_t n;
    if (verb_cleared(u->verb, "id")) { /* an empty choice must not bring all back */
        u->walk.more = false;
    }
    for (size_t i = 0; i < ids.n; i++) {
        struct verb_kept_key key;
        if (verb_kept_id_parse(ids.list[i], &key) != OK) {
            return verb_refuse(u->verb, "id",
                               CODED("undelete.bad_id", "one of the given ids is not a valid id of a deleted message "
                                                        "(see `pillarbox ctl deleted messages`)"));
        }
        first_ms = u64_min(first_ms, key.ms);
        last_ms = u64_max(last_ms, key.ms);
        TRY(buf_append(&u->chosen, &key, sizeof(key)));
    }
    (void)keys_sort(&u->chosen, &n);
    if (n > 0) {
        request->with_references = false; /* A copy that is asked for by its id is restored. */
        request->since_ms = u64_max(request->since_ms, first_ms);
    }
    if (n > 0 && (request->until_ms == 0 || request->until_ms > last_ms)) {
        request->until_ms = last_ms + 1;
    }
    return OK;
}

static enum err found_add(struct verb *v, const struct verb_kept *kept, void *user)
{
    struct undelete *u = user;
    const size_t n = u->chosen.len / sizeof(kept->key);
    (void)v;
    if (n > 0 && bsearch(&kept->key, buf_slice(&u->chosen).p, n, sizeof(kept->key), by_mailbox_and_uid) == NULL) {
        return OK;
    }
    return buf_append(&u->found, &kept->key, sizeof(kept->key));
}

/* --- bringing it back --- */

static bool undelete_has_folder(const struct undelete *u, uint64_t mailbox)
{
    size_t i = 0;
    while (i < u->n_folders && u->folders[i] != mailbox) {
        i++;
    }
    return i < u->n_folders;
}

static enum err undelete_folder_name(struct verb *v, const Pb__MailboxInfo *mailbox, void *user)
{
    struct undelete *u = user;
    (void)v;
    if (u->n_names < u->n_folders && undelete_has_folder(u, mailbox->mailbox)) {
        char *name = arena_strdup(&u->arena, mailbox->name);
        TRY_ALLOC(name);
        u->names[u->n_names++] = name;
    }
    return OK;
}

/* Up to 1,000 of one mailbox. */
static enum err bring_back(struct undelete *u, const struct verb_kept_key *list, size_t n, uint64_t *io_done)
{
    uint8_t packed[OP_UIDS_MAX * ROW_BYTES];
    Pb__OpUndelete op = PB__OP_UNDELETE__INIT;
    const Pb__OpUndeleteResult *reply = NULL;
    for (size_t i = 0; i < n; i++) {
        put_le64(packed + i * ROW_BYTES, list[i].ms);
        put_le32(packed + i * ROW_BYTES + 8, list[i].uid);
    }
    op.account = u->walk.account.v;
    op.mailbox = list[0].mailbox;
    op.rows.data = packed;
    op.rows.len = n * ROW_BYTES;
    op.into = (char *)(uintptr_t)u->into;
    op.removed = u->walk.request.removed;
    verb_audit(u->verb, u->user, arena_printf(&u->verb->arena, "%s=%zu", op.removed ? "removed" : "expunged", n),
               arena_printf(&u->verb->arena, "back=%zu%s%s", n, u->into[0] != '\0' ? " into=" : "", u->into));
    TRY(verb_call(u->verb, u->walk.shard, u->walk.account, rpc_undelete(&op, &reply)));
    *io_done += reply->messages;
    if (reply->messages > 0 && u->n_folders < NAMED_FOLDERS_MAX && !undelete_has_folder(u, reply->mailbox)) {
        u->folders[u->n_folders++] = reply->mailbox;
    }
    verb_progress_add(&u->progress, n);
    arena_reset(&u->verb->arena);
    return OK;
}

/* In groups of one mailbox. */
static enum err bring_back_groups(struct undelete *u, const struct verb_kept_key *all, size_t n, uint64_t *io_done)
{
    for (size_t from = 0, to; from < n; from = to) {
        to = from + 1;
        while (to < n && to - from < OP_UIDS_MAX && all[to].mailbox == all[from].mailbox) {
            to++;
        }
        TRY(bring_back(u, all + from, to - from, io_done));
    }
    return OK;
}

static enum err bring_back_all(struct undelete *u)
{
    size_t n;
    const struct verb_kept_key *all = keys_sort(&u->found, &n);
    uint64_t done = 0;
    u->progress = verb_progress_begin(u->verb, "messages restored", n);
    enum err e = bring_back_groups(u, all, n, &done);
    verb_progress_end(&u->progress);
    if (e == OK && done > 0 && u->into[0] == '\0' && verb_form(u->verb) == FORM_DATA) {
        /* A folder may have been renamed since the messages left it. */
        e = verb_mailboxes(u->verb, u->walk.shard, u->walk.account, NULL, undelete_folder_name, u);
    }
    const uint64_t copies = u->walk.with_copies ? 0 : u->walk.copies;
    VERB_FIELDS(u->verb, {"found", .number = n}, {"restored", .number = done},
                {"copies", .number = copies, .none = copies == 0}, {"mailboxes", .texts = u->names, .n = u->n_names});
    verb_end(u->verb);
    verb_say(u->verb, "%" PRIu64 " of %zu messages are back", done, n);
    undelete_copies_warn(u);
    if (e == ERR_QUOTA && verb_form(u->verb) == FORM_DATA) {
        return verb_fail(u->verb, e, NULL,
                         CODED("user.no_room done all",
                               "the mailbox quota is too small to restore all messages; %" PRIu64
                               " of %zu messages were restored"),
                         done, n);
    }
    TRY(e);
    if (done < n && verb_form(u->verb) != FORM_DATA) { /* a program reads the numbers */
        return verb_fail_quietly(u->verb, ERR_STALE);
    }
    return OK;
}

/* --- the verb --- */

static void undelete_fini(struct undelete *u)
{
    verb_kept_close(&u->walk);
    arena_fini(&u->arena);
    buf_fini(&u->chosen);
    buf_fini(&u->found);
}

static enum err account_undelete_run(struct verb *v)
{
    const bool list = verb_given(v, "list");
    SCOPED(undelete_fini)
    struct undelete u = {.verb = v, .user = verb_text(v, "address"), .into = verb_text(v, "into")};
    arena_init(&u.arena, FOUND_BYTES_MAX);
    buf_init(&u.chosen, FOUND_BYTES_MAX);
    buf_init(&u.found, FOUND_BYTES_MAX);
    if (!list && verb_form(v) == FORM_JSON) {
        return verb_misuse(v, "list", CODED("undelete.no_json", "JSON output is available only with --list"));
    }
    if (list && v->caller->principal != NULL) {
        return verb_refuse(
            v, "list",
            CODED("undelete.no_list",
                  "--list is not available in the API; use GET /v1/users/{address}/deleted/messages instead"));
    }
    TRY(verb_kept_open(v, &u.walk));
    if (list) {
        return account_undelete_list(&u);
    }
    u.walk.request.no_headers = true;
    TRY(chosen_take(&u));
    TRY(verb_kept_all(v, &u.walk, found_add, &u));
    return bring_back_all(&u);
}

VERB(account_undelete) = {
    .name = "account undelete",
    .group = GROUP_RUNNING,
    .help = "restore expunged messages, or list them (time of deletion, mailbox, date, size, From, Subject)",
    .params = account_undelete_params,
    .usage = "ADDRESS [--list [--json]] [--mailbox NAME] [--since TIME] [--until TIME] [--removed] [--copies] "
             "[--last-deletion] [--id ID]... [--into FOLDER]",
    .rows = account_undelete_rows,
    .fields = account_undelete_fields,
    .forms = FORMS_ALL,
    .run = account_undelete_run,
    .route = "POST /v1/users/{address}/undelete",
    .role = ROLE_USER,
    .traits = VERB_LONG,
};
