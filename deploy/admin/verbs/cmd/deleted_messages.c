#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/kept.h"
#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/context/search.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"

#define DELETED_READS_MAX 100 /* The number of storage's pages that one page of the result may take. */
#define DELETED_SCRATCH_BYTES (4 * 1024 * 1024)

static const struct verb_param deleted_messages_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    VERB_KEPT_PARAMS,
    {"search", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,
     "List only the messages that have each of these words in their From or Subject field, ignoring case.",
     .label = "WORDS", .otherwise = ""},
    {"newest_first", PARAM_FLAG, PARAM_OPTION, "List the most recently deleted messages first."},
    VERB_PAGE_PARAMS,
    {NULL},
};

static const struct verb_cell deleted_messages_rows[] = {
    {"id", CELL_TEXT, "Id of the deleted message, which can be used to restore it."},
    {"deleted_at", CELL_TIME, "Time at which the message was expunged."},
    {"mailbox", CELL_TEXT, "Folder from which the message was expunged."},
    {"received_at", CELL_TIME, "IMAP internal date of the message."},
    {"size", CELL_BYTES, "Size of the message."},
    {"from", CELL_TEXT, "Beginning of the message's From header field, decoded."},
    {"subject", CELL_TEXT, "Beginning of the message's Subject header field, decoded."},
    {"copy", CELL_BOOL, "Whether the message is listed only because the request has `copies`.", .only = FORM_DATA},
    {NULL},
};

struct deleted_page {
    struct arena arena;
    struct verb_search words;
    size_t left;
    bool has_next;
    struct verb_kept_key next;
};

static void deleted_page_fini(struct deleted_page *p)
{
    arena_fini(&p->arena);
}

static enum err deleted_message_matches(const struct verb_search *words, const struct verb_kept *kept, bool *out)
{
    SCOPED_BUF(text, DELETED_SCRATCH_BYTES);
    if (!verb_search_is_empty(words)) {
        TRY(msg_header_decode(kept->from, &text));
        TRY(buf_append_str(&text, " "));
        TRY(msg_header_decode(kept->subject, &text));
    }
    return verb_search_matches(words, buf_slice(&text), out);
}

static enum err deleted_message_give(struct verb *v, const struct verb_kept *kept, void *user)
{
    char id[VERB_KEPT_ID_BYTES];
    struct deleted_page *p = user;
    bool matches = false;
    if (p->left > 0) {
        TRY(deleted_message_matches(&p->words, kept, &matches));
    } else if (!p->has_next) {
        p->has_next = true;
        p->next = kept->key;
    }
    if (!matches) {
        return OK;
    }
    verb_kept_id_write(kept->key, id);
    VERB_ROW(v, {"id", .text = id}, {"deleted_at", .seconds = (int64_t)(kept->key.ms / 1000)},
             {"mailbox", .text = arena_slice_str(&v->arena, kept->mailbox)},
             {"received_at", .seconds = kept->internal_s}, {"size", .number = kept->size},
             {"from", .text = verb_kept_header(v, kept->from)}, {"subject", .text = verb_kept_header(v, kept->subject)},
             {"copy", .flag = kept->is_copy});
    p->left--;
    return OK;
}

static enum err deleted_page_give(struct verb *v, struct verb_kept_walk *walk, struct deleted_page *p)
{
    char next[VERB_KEPT_ID_BYTES];
    const bool is_paged = p->left != SIZE_MAX;
    walk->request.max_rows = (uint32_t)size_min(p->left, VERB_PAGE_ROWS_MAX);
    for (size_t reads = 0; p->left > 0 && walk->more && (!is_paged || reads < DELETED_READS_MAX); reads++) {
        TRY(verb_kept_page(v, walk, deleted_message_give, p));
        walk->request.max_rows = VERB_PAGE_ROWS_MAX; /* Rows were left out, so many more may be. */
    }
    if (!p->has_next && !walk->more) {
        return OK;
    }
    if (!p->has_next) {
        p->next =
            (struct verb_kept_key){walk->request.from_ms, (uint32_t)walk->request.from_mailbox, walk->request.from_uid};
    }
    kept_copies_pass_on(&walk->known);
    verb_kept_id_write(p->next, next);
    return verb_next(v, next);
}

/* Senders and subjects are the user's own business. An operator's look at them is on record. */
static enum err reader_check(struct verb *v)
{
    if (verb_has_role(v, ROLE_OPERATOR)) {
        return verb_audit_access(v, verb_text(v, "address"), "read=expunged");
    }
    const Pb__Token *token = verb_bearer_token(v);
    if (verb_principal(v)->role == ROLE_USER ||
        (token != NULL && verb_name_same(v, token->mailbox, verb_text(v, "address")))) {
        return OK;
    }
    return verb_fail(v, ERR_PERM, NULL,
                     CODED("deleted.owner_only",
                           "only the user who owns the mailbox may see the senders and subjects of deleted mail"));
}

static enum err deleted_messages_run(struct verb *v)
{
    SCOPED(verb_kept_close) struct verb_kept_walk walk = {.more = false};
    SCOPED(deleted_page_fini) struct deleted_page page = {.left = verb_page_limit(v)};
    struct verb_kept_key key = {.ms = 0};
    arena_init(&page.arena, DELETED_SCRATCH_BYTES);
    if (verb_given(v, "after") && verb_kept_id_parse(verb_text(v, "after"), &key) != OK) {
        return verb_refuse(v, "after",
                           CODED("audit.bad_cursor", "the cursor given in --after is not valid for this list"));
    }
    TRY(verb_search_take(v, &page.arena, &page.words));
    TRY(verb_kept_open(v, &walk));
    walk.request.backwards = verb_given(v, "newest_first");
    if (walk.request.backwards) {
        TRY(verb_require(v, FEATURE_KEPT_COPIES));
    }
    TRY(reader_check(v));
    walk.request.from_ms = key.ms;
    walk.request.from_mailbox = key.mailbox;
    walk.request.from_uid = key.uid;
    return deleted_page_give(v, &walk, &page);
}

VERB(deleted_messages) = {
    .name = "deleted messages",
    .group = GROUP_RUNNING,
    .help = "list a user's deleted messages with their ids, senders and subjects, in the order of their deletion",
    .params = deleted_messages_params,
    .rows = deleted_messages_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = deleted_messages_run,
    .route = "GET /v1/users/{address}/deleted/messages",
    .role = ROLE_USER,
};
