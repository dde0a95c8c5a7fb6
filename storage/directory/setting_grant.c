#include "storage/directory/setting_grant.h"

#include "proto/base/piece.h"
#include "proto/settings/setting_kind.h"
#include "proto/message/idn.h"

static struct setting_rights rights_of_caller(const struct grant_context *g, Pb__SettingKind id)
{
    const struct setting_kind *kind = setting_kind_of(id);
    if (kind != NULL && g->caller == RESTRICTED_MX) {
        return kind->mx;
    }
    if (kind != NULL && g->caller == RESTRICTED_RELAY) {
        return kind->relay;
    }
    return (struct setting_rights){SETTING_READ_NEVER, SETTING_WRITE_NEVER};
}

static bool is_mx_host(const struct grant_context *g, const char *name)
{
    for (struct slice rest = slice_str(g->mx_hosts); rest.n > 0;) {
        struct slice host;
        if (idn_to_ascii(g->arena, piece_take(&rest, ','), &host) == OK && slice_ieq_str(host, name)) {
            return true;
        }
    }
    return false;
}

enum err setting_grant_read(struct grant_context *g, const void *request)
{
    const Pb__ReadSettings *req = request;
    const enum setting_read right = rights_of_caller(g, req->kind).read;
    TRY(grant_if(setting_read_allows(right, req) && !req->unproven));
    return grant_if(right != SETTING_READ_OWN_HOST || is_mx_host(g, req->name));
}

enum err setting_grant_write(struct grant_context *g, const void *request)
{
    const Pb__OpSettingSet *op = request;
    return grant_if(op->setting != NULL && setting_write_allows(rights_of_caller(g, op->setting->kind).write, op));
}
