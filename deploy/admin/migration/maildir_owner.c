#include "deploy/admin/migration/maildir_owner.h"

#include "deploy/admin/readers/maildir/files/tree.h"
#include "deploy/admin/readers/maildir/format/pattern.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define PARTS 3 /* as in DOMAIN/NAME/Maildir */

/* ERR_NOTFOUND: the address is no other account's, or its Maildir is another directory. */
static enum err maildir_owner_try(struct account_job *j, const char *address, const struct stat *st, const char **out)
{
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *row;
    Pb__Setting *setting = NULL;
    struct pattern_path path;
    struct stat theirs;
    SCOPED_BUF(ignored, JOB_WHY_BYTES_MAX);
    SCOPED_DIR(dir);
    TRY_ALLOC(address);
    TRY(verb_account_find(j->verb, address, &user));
    TRY(verb_account_read(j->verb, (struct shard_id){user->shard}, (struct account_id){user->account}, &row));
    if (user->account != j->ref.id.v && row->remote != NULL && selection_has_source(row->remote)) {
        TRY(verb_setting_get(j->verb, PB__SETTING_KIND__SETTING_SOURCE, row->remote->source, &setting));
    }
    if (setting == NULL || setting->source == NULL || setting->source->maildir[0] == '\0') {
        return ERR_NOTFOUND;
    }
    TRY(pattern_path(setting->source->maildir, user->name, &j->verb->arena, &path, &ignored));
    TRY(tree_open_path(path.text, path.operator_bytes, &dir, &ignored));
    if (fstat(dir.fd, &theirs) != 0 || theirs.st_dev != st->st_dev || theirs.st_ino != st->st_ino) {
        return ERR_NOTFOUND;
    }
    *out = user->name;
    return OK;
}

static const char *address_spell(struct account_job *j, struct slice name, struct slice domain)
{
    if (mail_address_has_at(name)) {
        return arena_slice_str(&j->verb->arena, name);
    }
    return arena_printf(&j->verb->arena, "%.*s@%.*s", (int)name.n, (const char *)name.p, (int)domain.n,
                        (const char *)domain.p);
}

const char *maildir_owner_find(struct account_job *j, const char *path, const struct stat *st)
{
    const struct slice own_domain = mail_address_split(slice_str(j->account->name)).domain;
    struct slice parts[PARTS] = {slice_str(""), slice_str(""), slice_str("")}; /* the last one first */
    const char *owner = NULL;
    for (struct slice rest = slice_str(path); rest.n > 0;) {
        memmove(parts + 1, parts, (PARTS - 1) * sizeof(*parts));
        parts[0] = piece_cut(&rest, '/');
    }
    for (size_t i = 0; i + 1 < PARTS; i++) {
        if (maildir_owner_try(j, address_spell(j, parts[i], parts[i + 1]), st, &owner) == OK ||
            maildir_owner_try(j, address_spell(j, parts[i], own_domain), st, &owner) == OK) {
            break;
        }
    }
    return owner;
}
