/* ReadAutoexpunge: the rules of one account, from one snapshot. While a user is being renamed, the shard still has the
 * old name and the user's rules are stored under the new one. The old name is then refused. ERR_NOTFOUND, ERR_INVAL. */
#include "proto/message/mail_address.h"
#include "proto/schema/expunge.pb-c.h"
#include "storage/directory/settings.h"
#include "storage/method/read.h"

#define AUTOEXPUNGE_KIND PB__SETTING_KIND__SETTING_AUTOEXPUNGE

static enum err autoexpunge_rules_get(const struct store *s, const char *name, struct arena *arena,
                                      Pb__Autoexpunge **out)
{
    Pb__Setting *setting = NULL;
    TRY(store_optional(dir_setting_get(s, AUTOEXPUNGE_KIND, name, arena, &setting)));
    if (setting != NULL) {
        *out = setting->autoexpunge;
    }
    return OK;
}

static enum err autoexpunge_user_rules_get(const struct store *s, const Pb__ReadAutoexpunge *req, struct arena *arena,
                                           Pb__ReadAutoexpungeResult *io)
{
    struct dir_setting_name name;
    struct dir_account account;
    TRY(dir_setting_name_parse(arena, AUTOEXPUNGE_KIND, req->user, &name));
    if (name.form != SETTING_FORM_USER) {
        return ERR_INVAL;
    }
    TRY(dir_account_get(s, &name.owner, &account));
    if (account.account.v != req->account) {
        return ERR_NOTFOUND;
    }
    TRY(autoexpunge_rules_get(s, name.text, arena, &io->user));
    TRY(autoexpunge_rules_get(s, mail_address_domain(name.text), arena, &io->domain));
    return autoexpunge_rules_get(s, "*", arena, &io->cluster);
}

static enum err autoexpunge_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                struct buf *attach)
{
    const Pb__ReadAutoexpunge *req = (const Pb__ReadAutoexpunge *)request;
    const struct store s = method_store(rc);
    Pb__ReadAutoexpungeResult answer = PB__READ_AUTOEXPUNGE_RESULT__INIT;
    uint32_t count;
    (void)attach;
    TRY(dir_setting_count(&s, AUTOEXPUNGE_KIND, &count));
    answer.any = count > 0;
    if (req->user[0] != '\0') {
        TRY(autoexpunge_user_rules_get(&s, req, rc->arena, &answer));
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(autoexpunge) = {
    .method = METHOD_AUTOEXPUNGE,
    .run = autoexpunge_run,
};
