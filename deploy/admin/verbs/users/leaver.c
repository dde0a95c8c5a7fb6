#include "deploy/admin/verbs/users/leaver.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

#define KIND PB__SETTING_KIND__SETTING_LEAVER

/* `value` is the new Pb__Leaver, or NULL to remove the mark. */
static enum err leaver_mark_edit(struct verb *v, Pb__OpSettingSet *op, void *value)
{
    static const char *const words[] = {"left=no", "left=yes"};
    Pb__Leaver *mark = value;
    const bool has_left = mark != NULL && !mark->returned;
    op->setting->leaver = mark;
    op->remove = mark == NULL;
    verb_audit(v, op->setting->name, words[!has_left], words[has_left]);
    return OK;
}

enum err verb_leaver_mark(struct verb *v, const char *user)
{
    Pb__Leaver mark = PB__LEAVER__INIT;
    Pb__Setting *stored;
    TRY(verb_require(v, FEATURE_LEAVER_FORWARD));
    TRY(verb_setting_get(v, KIND, user, &stored));
    if (stored != NULL && !stored->leaver->returned) {
        return OK;
    }
    return verb_setting_change(v, KIND, user, leaver_mark_edit, &mark);
}

enum err verb_leaver_is_marked(struct verb *v, const char *address, bool *out)
{
    Pb__Setting *stored;
    TRY(verb_setting_get(v, KIND, address, &stored));
    *out = stored != NULL;
    return OK;
}

/* An outdated staff list can enable a leaver by mistake, which must not send the lists' mail to that person's home. */
enum err verb_leaver_return(struct verb *v, const char *user)
{
    Pb__Leaver mark = PB__LEAVER__INIT;
    Pb__Setting *stored;
    struct verb_targets forward;
    TRY(verb_setting_get(v, KIND, user, &stored));
    if (stored == NULL || stored->leaver->returned) {
        return OK;
    }
    TRY(verb_alias_get(v, user, &forward));
    if (forward.n == 0) {
        return store_optional(verb_setting_change(v, KIND, user, leaver_mark_edit, NULL));
    }
    verb_warn_on(v, user,
                 CODED("leave.returned address",
                       "this user was marked as having left, and their personal mail is still forwarded to %s"),
                 verb_safe(&v->arena, forward.list[0]));
    mark.returned = true;
    return verb_setting_change(v, KIND, user, leaver_mark_edit, &mark);
}

enum err verb_leaver_mark_copy(struct verb *v, const char *from, const char *to)
{
    Pb__Setting *stored = NULL;
    if (!mail_address_is_whole_domain(from)) {
        TRY(verb_setting_get(v, KIND, from, &stored));
    }
    if (stored == NULL) {
        return OK;
    }
    return verb_setting_copy(v, stored, to);
}

enum err verb_leavers_unshare(struct verb *v, struct account_ref *owner)
{
    struct share_right *rights;
    struct verb_targets guests = {.n = 0};
    size_t n;
    TRY(shares_get(v->backend, owner, NULL, &v->arena, &rights, &n));
    for (size_t i = 0; i < n; i++) {
        if (mail_address_has_at(slice_str(rights[i].identifier))) {
            TRY(verb_targets_add(v, &guests, rights[i].identifier));
        }
    }
    for (size_t i = 0; i < guests.n; i++) {
        Pb__Setting *mark;
        TRY(verb_setting_get(v, KIND, guests.list[i], &mark));
        if (mark != NULL && !mark->leaver->returned) {
            TRY(verb_share_set(v, owner,
                               &(struct share_change){.folder = "", .subtree = true, .identifier = guests.list[i]}));
        }
    }
    return OK;
}
