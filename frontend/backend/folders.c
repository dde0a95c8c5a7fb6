#include "frontend/backend/folders.h"

#include "proto/base/scope.h"
#include "proto/mail/special_use.h"
#include "proto/message/message.h"

#define PAGE_BYTES_MAX (4 * 1024 * 1024)
#define MAPPED_BYTES_MAX (64 * 1024)

static const char *const use_names[] = {
    [SPECIAL_USE_NONE] = "",           [SPECIAL_USE_ALL] = "\\All",         [SPECIAL_USE_ARCHIVE] = "\\Archive",
    [SPECIAL_USE_DRAFTS] = "\\Drafts", [SPECIAL_USE_FLAGGED] = "\\Flagged", [SPECIAL_USE_JUNK] = "\\Junk",
    [SPECIAL_USE_SENT] = "\\Sent",     [SPECIAL_USE_TRASH] = "\\Trash",
};
#define USES (sizeof(use_names) / sizeof(use_names[0]))

const char *folders_use_name(uint32_t use)
{
    if (use >= USES) {
        return "";
    }
    return use_names[use];
}

uint32_t folders_use_of(struct slice name)
{
    for (uint32_t use = SPECIAL_USE_NONE + 1; use < USES; use++) {
        if (slice_ieq_str(name, use_names[use] + 1)) {
            return use;
        }
    }
    return SPECIAL_USE_NONE;
}

struct folder_search {
    struct backend *backend;
    const struct account_ref *account;
    struct arena *arena;
    const char *only;        /* not NULL: storage is asked for this name alone */
    const char *client_name; /* not NULL: `only` is a client's name, or `wanted` is to be made of this one */
    /* OK or ERR_NOTFOUND says whether the folder is wanted. NULL: any is. */
    enum err (*fits)(const struct folder_search *s, const Pb__MailboxInfo *m);
    struct slice wanted;
    struct special_choice *choice; /* not NULL: the best folder for its use is wanted, and not the first that fits */
    const struct header_search *header;
    struct folder first;
    unsigned n;
};

static enum err take_folder(struct folder_search *s, const Pb__MailboxInfo *m)
{
    s->first = (struct folder){.name = arena_strdup(s->arena, m->name), .use = m->special_use, .rights = m->rights};
    TRY_ALLOC(s->first.name);
    return OK;
}

static enum err check_choice(struct folder_search *s, const Pb__MailboxInfo *m)
{
    const struct special_candidate folder = {slice_str(m->name), m->special_use, m->noselect || m->nonexistent};
    if (!special_choice_offer(s->choice, folder) || !s->choice->has_use) {
        return ERR_NOTFOUND;
    }
    s->n++;
    return take_folder(s, m);
}

static enum err check_folder(struct folder_search *s, const Pb__MailboxInfo *m)
{
    if (s->choice != NULL) {
        return check_choice(s, m);
    }
    if (m->noselect || m->nonexistent) {
        return ERR_NOTFOUND;
    }
    if (s->fits != NULL) {
        TRY(s->fits(s, m));
    }
    if (s->n++ > 0) {
        return OK;
    }
    return take_folder(s, m);
}

/* Only a reply says which namespace the account has. */
static enum err want_mapped_name(struct folder_search *s, const Pb__ReadMailboxesResult *r, struct arena *arena,
                                 struct buf *mapped)
{
    const char *name = namespace_stored_name(namespace_of(r->folder_namespace), s->client_name, arena);
    TRY_ALLOC(name);
    TRY(msg_casemap(slice_str(name), mapped));
    s->wanted = buf_slice(mapped);
    return OK;
}

static enum err check_page(struct folder_search *s, uint32_t *io_from)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    const Pb__ReadMailboxesResult *r = NULL;
    const struct backend_request call = {.shard = s->account->shard,
                                         .account = s->account->id,
                                         .actor = s->account->actor,
                                         .call = rpc_mailboxes(&req, &r)};
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, PAGE_BYTES_MAX);
    SCOPED_BUF(mapped, MAPPED_BYTES_MAX);
    req.account = s->account->id.v;
    req.client_names = s->client_name != NULL;
    req.from = *io_from;
    if (s->only != NULL) {
        req.name = (char *)(uintptr_t)s->only;
    }
    TRY(backend_call(s->backend, &call, &arena, &reply));
    if (s->client_name != NULL && s->only == NULL) {
        TRY(want_mapped_name(s, r, &arena, &mapped));
    }
    for (size_t i = 0; i < r->n_mailboxes; i++) {
        enum err e = check_folder(s, r->mailboxes[i]);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    *io_from = r->next > *io_from ? r->next : 0;
    return OK;
}

static enum err find_first_folder(struct folder_search *s, struct folder *out)
{
    uint32_t from = 0;
    do {
        TRY(check_page(s, &from));
    } while (from != 0);
    if (s->n == 0) {
        return ERR_NOTFOUND;
    }
    *out = s->first;
    return OK;
}

static enum err found_if(bool fits)
{
    if (!fits) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err find_only_folder(struct folder_search s, const char *name, struct folder *out)
{
    s.only = name;
    TRY(found_if(name[0] != '\0' && strlen(name) < MAPPED_BYTES_MAX));
    enum err e = find_first_folder(&s, out);
    if (e == ERR_INVAL || e == ERR_LIMIT) { /* no folder can have such a name */
        return ERR_NOTFOUND;
    }
    return e;
}

enum err folders_find_named(struct backend *b, const struct account_ref *a, const char *name, struct arena *arena,
                            struct folder *out)
{
    return find_only_folder((struct folder_search){.backend = b, .account = a, .arena = arena}, name, out);
}

static enum err fits_mapped_name(const struct folder_search *s, const Pb__MailboxInfo *m)
{
    SCOPED_BUF(mapped, MAPPED_BYTES_MAX);
    TRY(msg_casemap(slice_str(m->name), &mapped));
    return found_if(slice_eq(buf_slice(&mapped), s->wanted));
}

static enum err find_similar_folder(struct backend *b, const struct account_ref *a, const char *name,
                                    struct arena *arena, struct folder *out)
{
    struct folder_search s = {.backend = b, .account = a, .arena = arena, .client_name = name};
    struct folder found;
    enum err e = find_only_folder(s, name, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    s.fits = fits_mapped_name;
    TRY(find_first_folder(&s, &found));
    TRY(found_if(s.n == 1));
    *out = found;
    return OK;
}

/* Whether the folder or one of its parents has a special use, or a usual name of one. */
static enum err folder_is_special(struct backend *b, const struct account_ref *a, struct folder folder, bool *out)
{
    SCOPED_ARENA(arena, PAGE_BYTES_MAX);
    char *path = arena_strdup(&arena, folder.name);
    TRY_ALLOC(path);
    bool special = folder.use != SPECIAL_USE_NONE || special_use_of_name(slice_str(path)) != SPECIAL_USE_NONE;
    for (char *end = strrchr(path, '/'); end != NULL && !special; end = strrchr(path, '/')) {
        struct folder parent = {.use = SPECIAL_USE_NONE};
        *end = '\0';
        const enum err e = folders_find_named(b, a, path, &arena, &parent);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
        special = parent.use != SPECIAL_USE_NONE || special_use_of_name(slice_str(path)) != SPECIAL_USE_NONE;
    }
    *out = special;
    return OK;
}

enum err folders_find_for_detail(struct backend *b, const struct account_ref *a, const char *name, struct arena *arena,
                                 struct folder *out)
{
    struct folder found;
    bool special;
    TRY(find_similar_folder(b, a, name, arena, &found));
    TRY(folder_is_special(b, a, found, &special));
    TRY(found_if(!special));
    *out = found;
    return OK;
}

enum err folders_find_use(struct backend *b, const struct account_ref *a, uint32_t use, struct arena *arena,
                          struct folder *out)
{
    struct special_choice choice = {.use = use};
    struct folder_search s = {.backend = b, .account = a, .arena = arena, .choice = &choice};
    return find_first_folder(&s, out);
}

enum err folders_name_for_use(struct backend *b, const struct account_ref *a, uint32_t use, struct arena *arena,
                              char **out)
{
    struct folder found = {.name = (char *)(uintptr_t)special_use_name(use, 0)};
    enum err e = folders_find_use(b, a, use, arena, &found);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    *out = found.name;
    return OK;
}

uint32_t folders_use_to_request(struct backend *b, uint32_t use)
{
    return backend_has(b, FEATURE_SPECIAL_FOLDERS) ? use : SPECIAL_USE_NONE;
}

static enum err fits_id(const struct folder_search *s, const Pb__MailboxInfo *m)
{
    return found_if(slice_eq(slice_make(m->objectid.data, m->objectid.len), s->wanted));
}

enum err folders_find_id(struct backend *b, const struct account_ref *a, struct slice objectid, struct arena *arena,
                         struct folder *out)
{
    struct folder_search s = {.backend = b, .account = a, .arena = arena, .fits = fits_id, .wanted = objectid};
    return find_first_folder(&s, out);
}

static enum err search_step(const struct folder_search *s, Pb__ReadSearch *req, bool *out_found)
{
    const Pb__ReadSearchResult *r = NULL;
    const struct backend_request call = {
        .shard = s->account->shard, .account = s->account->id, .call = rpc_search(req, &r)};
    SCOPED_UIDSET(uids);
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, PAGE_BYTES_MAX);
    TRY(backend_call(s->backend, &call, &arena, &reply));
    TRY(uidset_decode(&uids, slice_make(r->uids.data, r->uids.len), r->uids.len));
    *out_found = uidset_count(&uids) > 0;
    req->from_uid = r->next_uid;
    req->pause_id = r->pause_id;
    return OK;
}

static enum err fits_message(const struct folder_search *s, const Pb__MailboxInfo *m)
{
    Pb__SearchKey recent = PB__SEARCH_KEY__INIT;
    Pb__SearchKey field = PB__SEARCH_KEY__INIT;
    Pb__SearchKey both = PB__SEARCH_KEY__INIT;
    Pb__SearchKey *children[] = {&recent, &field};
    Pb__ReadSearch req = PB__READ_SEARCH__INIT;
    bool found = false;
    recent.op = PB__SEARCH_KEY__OP__INTERNAL;
    recent.from_s = s->header->since_s;
    recent.to_s = INT64_MAX;
    field.op = PB__SEARCH_KEY__OP__HEADER;
    field.name = (char *)(uintptr_t)s->header->field;
    field.text = (ProtobufCBinaryData){s->header->value.n, (uint8_t *)(uintptr_t)s->header->value.p};
    both.op = PB__SEARCH_KEY__OP__AND;
    both.children = children;
    both.n_children = 2;
    req.account = s->account->id.v;
    req.mailbox = m->mailbox;
    req.key = &both;
    req.may_pause = true;
    do {
        TRY(search_step(s, &req, &found));
    } while (!found && req.from_uid != 0);
    return found_if(found);
}

enum err folders_find_message(struct backend *b, const struct account_ref *a, const struct header_search *header,
                              struct arena *arena, struct folder *out)
{
    struct folder_search s = {.backend = b, .account = a, .arena = arena, .fits = fits_message, .header = header};
    return find_first_folder(&s, out);
}
