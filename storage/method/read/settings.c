/* ReadSettings: one setting by its name, or a page of those of a kind, by name or by version. A name that cannot exist
 * has no setting. Frontends get no DKIM keys of a pending domain, so nothing is signed or sealed in its name. */
#include "proto/message/mail_address.h"
#include "storage/directory/brands.h"
#include "storage/directory/pending.h"
#include "storage/directory/referrer_search.h"
#include "storage/directory/renamed.h"
#include "storage/directory/setting_grant.h"
#include "storage/directory/settings.h"
#include "storage/directory/tenant_holds.h"
#include "storage/method/read.h"

#define PAGE_SETTINGS_MAX 500
#define PAGE_BYTES_MAX (REPLY_BYTES_MAX - 2 * SETTING_BYTES_MAX)

/* Gives the name the spelling in which its owner exists. Where both spellings have a user of that name, these are two
 * users, and the given spelling counts. ERR_NOTFOUND. */
static enum err respell(const struct store *s, struct arena *a, const char *given, struct dir_setting_name *n)
{
    struct dir_spellings all;
    const char *domain = given;
    if (n->form == SETTING_FORM_USER) {
        domain = mail_address_domain(given);
    }
    TRY(dir_domain_spellings(a, slice_str(domain), &all));
    for (size_t i = 0; i < all.n; i++) {
        const char *text =
            arena_printf(a, "%.*s%.*s", (int)(domain - given), given, (int)all.list[i].n, (const char *)all.list[i].p);
        TRY_ALLOC(text);
        TRY(dir_setting_name_parse(a, n->kind->id, text, n));
        enum err e = dir_setting_check_owner(s, n);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    return ERR_NOTFOUND;
}

/* ERR_NOTFOUND. */
static enum err follow_rename(const struct store *s, struct arena *a, uint64_t account, struct dir_setting_name *io)
{
    TRY(dir_renamed_get(s, (struct account_id){account}, a, &io->owner));
    io->text = dir_name_text(a, &io->owner);
    TRY_ALLOC(io->text);
    return OK;
}

/* ERR_NOTFOUND: it is not. */
static enum err require_proven(const struct store *s, struct slice domain)
{
    struct dir_domain row;
    TRY(dir_domain_get(s, domain, &row));
    return dir_state_is_unproven(row.proof.state) ? ERR_NOTFOUND : OK;
}

static enum err find_one(const struct store *s, struct arena *a, const Pb__ReadSettings *req, Pb__Setting **out)
{
    struct dir_setting_name name;
    if (req->kind == PB__SETTING_KIND__SETTING_BRAND && req->name[0] == '@') {
        return dir_brand_of_domain(s, a, slice_str(req->name + 1), out);
    }
    if (req->kind == PB__SETTING_KIND__SETTING_TENANT_HOLD && req->name[0] == '@') {
        return dir_tenant_hold_of_domain(s, a, slice_str(req->name + 1), out);
    }
    TRY(dir_setting_name_parse(a, req->kind, req->name, &name));
    if (name.form == SETTING_FORM_DOMAIN || name.form == SETTING_FORM_USER) {
        enum err e = respell(s, a, req->name, &name);
        if (e == ERR_NOTFOUND && name.form == SETTING_FORM_USER && req->account != 0) {
            e = follow_rename(s, a, req->account, &name);
        }
        TRY(e);
    }
    if ((name.kind->traits & SETTING_NEEDS_PROOF) != 0 && !req->unproven) {
        TRY(require_proven(s, name.owner.domain));
    }
    return dir_setting_get(s, req->kind, name.text, a, out);
}

static enum err read_one(const struct store *s, struct arena *a, const Pb__ReadSettings *req,
                         Pb__ReadSettingsResult *answer)
{
    enum err e = find_one(s, a, req, &answer->settings[0]);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    answer->n_settings = 1;
    return OK;
}

/* last: NULL at the page's start. ERR_NOTFOUND. */
static enum err next_in_page(const struct store *s, struct arena *a, const Pb__ReadSettings *req,
                             const Pb__Setting *last, Pb__Setting **out)
{
    if (req->changes == NULL) {
        return dir_setting_next(s, req->kind, last == NULL ? req->after : last->name, a, out);
    }
    TRY(dir_setting_next_written(s, req->kind, last == NULL ? req->changes->after_version : last->version, a, out));
    if (req->changes->names_only) {
        return OK;
    }
    return store_required(dir_setting_get(s, req->kind, (*out)->name, a, out));
}

struct settings_page {
    const struct store *store;
    struct arena *arena;
    const Pb__ReadSettings *req;
    Pb__ReadSettingsResult *answer;
    size_t bytes;
};

/* ERR_LIMIT: the page is full. */
static enum err settings_page_add(struct settings_page *p, Pb__Setting *setting)
{
    if (setting->route != NULL && setting->route->kinds != 0 && !p->req->knows_kinds) {
        return OK;
    }
    if (p->answer->n_settings == PAGE_SETTINGS_MAX || p->bytes > PAGE_BYTES_MAX) {
        p->answer->more = true;
        return ERR_LIMIT;
    }
    p->answer->settings[p->answer->n_settings++] = setting;
    p->bytes += pb__setting__get_packed_size(setting);
    return OK;
}

static enum err page_add_named(struct settings_page *p, const char *name)
{
    Pb__Setting *setting;
    if (strlen(name) >= DIR_REFERRER_BYTES_MAX || strcmp(name, p->req->after) <= 0) {
        return OK;
    }
    enum err e = dir_setting_get(p->store, p->req->kind, name, p->arena, &setting);
    if (e != OK) {
        return store_optional(e);
    }
    return settings_page_add(p, setting);
}

static enum err referrer_add(void *page, struct slice user)
{
    return page_add_named(page, (const char *)user.p);
}

/* ERR_UNSUPPORTED: the request narrows nothing, or the index of referrers cannot be used. */
static enum err page_fill_narrowed(struct settings_page *p)
{
    const Pb__ReadSettings *req = p->req;
    if (req->changes != NULL || req->n_names > PAGE_SETTINGS_MAX) {
        return ERR_UNSUPPORTED;
    }
    for (size_t i = 0; i < req->n_names; i++) {
        TRY(page_add_named(p, req->names[i]));
    }
    if (req->n_names > 0) {
        return OK;
    }
    if (!setting_kind_has(req->kind, SETTING_INDEXES_GRANTS) || req->grant[0] == '\0') {
        return ERR_UNSUPPORTED;
    }
    return dir_referrer_search_run(&(struct dir_referrer_search){.store = p->store,
                                                                 .kind = DIR_REFERRER_GRANTS,
                                                                 .addresses = &req->grant,
                                                                 .n_addresses = 1,
                                                                 .from = slice_str(req->after),
                                                                 .visit = referrer_add,
                                                                 .ctx = p});
}

static enum err settings_page_fill(struct settings_page *p)
{
    Pb__Setting *next = NULL;
    enum err e = page_fill_narrowed(p);
    if (e != ERR_UNSUPPORTED) {
        return e;
    }
    while ((e = next_in_page(p->store, p->arena, p->req, next, &next)) == OK) {
        TRY(settings_page_add(p, next));
    }
    return store_optional(e);
}

static enum err settings_read_page(const struct store *s, struct arena *a, const Pb__ReadSettings *req,
                                   Pb__ReadSettingsResult *answer)
{
    enum err e = settings_page_fill(&(struct settings_page){.store = s, .arena = a, .req = req, .answer = answer});
    if (answer->more) {
        return OK;
    }
    return e;
}

static enum err settings_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                             struct buf *attach)
{
    const Pb__ReadSettings *req = (const Pb__ReadSettings *)request;
    const struct setting_kind *kind = setting_kind_of(req->kind);
    struct store s = method_store(rc);
    Pb__Setting *page[PAGE_SETTINGS_MAX];
    Pb__ReadSettingsResult answer = PB__READ_SETTINGS_RESULT__INIT;
    (void)attach;
    answer.settings = page;
    if (kind == NULL || (req->changes != NULL && (kind->traits & SETTING_WATCHED) == 0)) {
        return ERR_INVAL;
    }
    if (req->changes != NULL) {
        TRY(dir_setting_count(&s, req->kind, &answer.count));
    }
    if (req->name[0] != '\0') {
        TRY(read_one(&s, rc->arena, req, &answer));
    } else {
        TRY(settings_read_page(&s, rc->arena, req, &answer));
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(settings) = {
    .method = METHOD_SETTINGS,
    .grant_check = setting_grant_read,
    .by_replica = true,
    .run = settings_run,
};
