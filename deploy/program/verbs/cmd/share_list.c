#include "deploy/program/verbs/directory/scope.h"
#include "deploy/program/verbs/users/share.h"
#include "proto/base/scope.h"

static const struct verb_param params[] = {
    {"user", PARAM_USER, PARAM_SUBJECT, "an owner or a grantee", .member = "address"},
    {NULL},
};

static const struct verb_cell rows[] = {
    {"owner", CELL_TEXT, "whose folder it is"},
    {"folder", CELL_TEXT, "its full name; empty for the rights that new folders at the top get"},
    {"grantee", CELL_TEXT, "a user, or anyone"},
    {"rights", CELL_TEXT, "as the letters of RFC 4314"},
    {NULL},
};

/* only: the rows that may count for this user; NULL: all. */
static enum err owner_rows(struct verb *v, struct account_ref owner, const char *only)
{
    struct share_right *rights;
    size_t n;
    SCOPED_ARENA(arena, v->arena.limit_bytes);
    bool seen; /* a rename can leave rights in another domain, where they do not count */
    TRY(verb_in_view(v, owner.name, &seen));
    if (!seen) {
        return OK;
    }
    owner.actor = NULL;
    TRY(shares_get(v->backend, &owner, NULL, &arena, &rights, &n));
    for (const struct share_right *r = rights; r < rights + n; r++) {
        char letters[RIGHTS_TEXT_BYTES];
        const bool anyone = strcmp(r->identifier, GRANTEE_ANYONE_NAME) == 0;
        TRY(verb_in_view(v, r->identifier, &seen));
        if (anyone || (seen && (only == NULL || strcmp(r->identifier, only) == 0))) {
            VERB_ROW(v, {"owner", .text = owner.name},
                     {"folder", .text = r->folder, .shown = r->folder[0] == '\0' ? "(new folders)" : NULL},
                     {"grantee", .text = r->identifier}, {"rights", .text = rights_format(r->rights, false, letters)});
        }
    }
    return OK;
}

static enum err share_list_run(struct verb *v)
{
    struct account_ref user;
    struct account_ref *owners;
    size_t n;
    TRY(verb_share_user(v, verb_text(v, "user"), &user));
    TRY(shares_owners(v->backend, &user, true, &v->arena, &owners, &n));
    TRY(owner_rows(v, user, NULL));
    for (size_t i = 0; i < n; i++) {
        enum err e = owner_rows(v, owners[i], user.name);
        if (e != ERR_NOTFOUND) { /* it is being removed */
            TRY(verb_report(v, e, owners[i].name));
        }
    }
    return OK;
}

VERB(share_list) = {
    .name = "share list",
    .help = "list the rights that a user has given, and then those that others have given the user or anyone",
    .params = params,
    .rows = rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = share_list_run,
    .route = "GET /v1/users/{address}/shares",
    .role = ROLE_USER,
};
