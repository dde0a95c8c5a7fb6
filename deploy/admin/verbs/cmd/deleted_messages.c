#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/kept.h"
#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "proto/base/minmax.h"

static const struct verb_param deleted_messages_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    VERB_KEPT_PARAMS,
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
    {NULL},
};

static enum err deleted_message_give(struct verb *v, const struct verb_kept *kept, void *user)
{
    char id[VERB_KEPT_ID_BYTES];
    size_t *left = user;
    verb_kept_id_write(kept->key, id);
    VERB_ROW(v, {"id", .text = id}, {"deleted_at", .seconds = (int64_t)(kept->key.ms / 1000)},
             {"mailbox", .text = arena_slice_str(&v->arena, kept->mailbox)},
             {"received_at", .seconds = kept->internal_s}, {"size", .number = kept->size},
             {"from", .text = verb_kept_header(v, kept->from)},
             {"subject", .text = verb_kept_header(v, kept->subject)});
    (*left)--;
    return OK;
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
                     "only the user who owns the mailbox may see the senders and subjects of deleted mail");
}

static enum err deleted_messages_run(struct verb *v)
{
    struct verb_kept_walk walk;
    struct verb_kept_key key = {.ms = 0};
    char next[VERB_KEPT_ID_BYTES];
    if (verb_given(v, "after") && verb_kept_id_parse(verb_text(v, "after"), &key) != OK) {
        return verb_refuse(v, "after", "the cursor given in --after is not valid for this list");
    }
    TRY(verb_kept_open(v, &walk));
    TRY(reader_check(v));
    walk.request.from_ms = key.ms;
    walk.request.from_mailbox = key.mailbox;
    walk.request.from_uid = key.uid;
    for (size_t left = verb_page_limit(v); left > 0 && walk.more;) {
        walk.request.max_rows = (uint32_t)size_min(left, VERB_PAGE_ROWS_MAX);
        TRY(verb_kept_page(v, &walk, deleted_message_give, &left));
    }
    if (!walk.more) {
        return OK;
    }
    key = (struct verb_kept_key){walk.request.from_ms, (uint32_t)walk.request.from_mailbox, walk.request.from_uid};
    verb_kept_id_write(key, next);
    return verb_next(v, next);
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
