#include "deploy/admin/verbs/tenants/brand_change.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/tenants/brand_values.h"
#include "deploy/admin/verbs/tokens/rights.h"
#include "proto/base/b64.h"
#include "proto/base/hash.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "storage/directory/brands.h"

const struct verb_cell verb_brand_cells[] = {
    {"name", CELL_TEXT, "Name of the mail service that users see."},
    {"color", CELL_TEXT, "Brand color, as #rrggbb."},
    {"help_url", CELL_TEXT, "URL of the page where users can get help."},
    {"webmail_url", CELL_TEXT, "URL of the webmail service, where users can read mail in a browser."},
    {"logo", CELL_TEXT, "Logo, as a base64-encoded PNG or JPEG file."},
    {"key", CELL_TEXT,
     "Public identifier of a tenant's brand. Adding `?brand=KEY` to the console's URL shows that brand before the user "
     "signs in."},
    {NULL},
};

struct brand_owner {
    uint64_t id;      /* 0: the cluster */
    const char *name; /* NULL: the cluster */
};

static enum err brand_owner_find(struct verb *v, struct brand_owner *out)
{
    const Pb__Tenant *tenant;
    if (verb_is_scoped(v)) {
        *out = (struct brand_owner){verb_principal(v)->tenant_id, verb_principal(v)->tenant};
        return out->id != 0 ? OK : ERR_PERM;
    }
    if (!verb_given(v, "tenant")) {
        *out = (struct brand_owner){0, NULL};
        return OK;
    }
    TRY(verb_tenant_get(v, verb_text(v, "tenant"), &tenant));
    *out = (struct brand_owner){tenant->id, tenant->name};
    return OK;
}

static uint64_t logo_hash(const Pb__Brand *b)
{
    return b->logo.len == 0 ? 0 : hash_stable(b->logo.data, b->logo.len);
}

static uint64_t brand_version(const Pb__Brand *b)
{
    char *const texts[] = {b->name, b->color, b->help_url, b->webmail_url};
    return verb_version_of_texts(logo_hash(b), texts, sizeof(texts) / sizeof(texts[0]));
}

enum err verb_brand_give(struct verb *v)
{
    struct brand_owner owner;
    const Pb__Brand *b;
    struct verb_value logo = {"logo", .none = true};
    SCOPED_BUF(encoded, 2 * BRAND_LOGO_BYTES_MAX);
    TRY(brand_owner_find(v, &owner));
    TRY(verb_brand_own(v, owner.id, &b));
    if (b->logo.len > 0) {
        TRY(b64_encode(&encoded, slice_make(b->logo.data, b->logo.len)));
        TRY(buf_append_u8(&encoded, '\0'));
        logo = (struct verb_value){"logo", .text = (const char *)buf_slice(&encoded).p,
                                   .shown = arena_printf(&v->arena, "%zu bytes", b->logo.len)};
    }
    verb_version(v, brand_version(b));
    VERB_FIELDS(v, verb_text_value("name", b->name), verb_text_value("color", b->color),
                verb_text_value("help_url", b->help_url), verb_text_value("webmail_url", b->webmail_url), logo,
                verb_text_value("key", b->key));
    return OK;
}

/* --- a change --- */

struct brand_change {
    struct brand_owner owner;
    verb_brand_edit edit;
    void *user;
    Pb__Brand made;
};

static enum err brand_describe(const void *brand, struct buf *out)
{
    const Pb__Brand *b = brand;
    const char *const fields[][2] = {
        {"name", b->name}, {"color", b->color}, {"help_url", b->help_url}, {"webmail_url", b->webmail_url}};
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        if (fields[i][1][0] != '\0') {
            TRY(buf_printf(out, "%s=%s ", fields[i][0], fields[i][1]));
        }
    }
    if (b->logo.len == 0) {
        return OK;
    }
    return buf_printf(out, "logo=%016" PRIx64, logo_hash(b));
}

static enum err key_make(struct verb *v, uint64_t tenant, Pb__Brand *io)
{
    if (tenant != 0 && io->key[0] == '\0') {
        io->key = arena_printf(&v->arena, "%" PRIu64 "-%016" PRIx64, tenant, rng_u64(rng_system()));
        TRY_ALLOC(io->key);
    }
    return OK;
}

static enum err brand_setting_edit(struct verb *v, Pb__OpSettingSet *op, void *change)
{
    const Pb__Brand none = PB__BRAND__INIT;
    const Pb__Brand *old = op->setting->brand != NULL ? op->setting->brand : &none;
    struct brand_change *c = change;
    TRY(verb_precondition(v, true, brand_version(old)));
    op->remove = c->edit == NULL;
    c->made = op->remove ? none : *old;
    if (!op->remove) {
        c->edit(v, &c->made, c->user);
        TRY(key_make(v, c->owner.id, &c->made));
    }
    if (!op->remove && brand_version(&c->made) == brand_version(old)) {
        return ERR_EXISTS; /* nothing is to be written */
    }
    op->setting->brand = &c->made;
    verb_audit(v, c->owner.name != NULL ? c->owner.name : "*", verb_text_of(&v->arena, brand_describe, old),
               verb_text_of(&v->arena, brand_describe, &c->made));
    verb_audit_scope(v, c->owner.name, NULL);
    return OK;
}

enum err verb_brand_change(struct verb *v, verb_brand_edit edit, void *user)
{
    char name[DIR_BRAND_NAME_BYTES];
    struct brand_change c = {.edit = edit, .user = user};
    TRY(brand_owner_find(v, &c.owner));
    const enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_BRAND, dir_brand_name(c.owner.id, name),
                                           brand_setting_edit, &c);
    if (e == ERR_EXISTS || (e == ERR_NOTFOUND && edit == NULL)) {
        return OK;
    }
    return e;
}
