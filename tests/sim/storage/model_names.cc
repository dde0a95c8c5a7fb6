/* Accounts that are renamed, removed and brought back. */
#include "model.h"

namespace mail
{

static void rename_account(Account &a, const char *name)
{
    a.name = name;
    a.since = ++a.version;
}

/* Removed and kept accounts only. */
AccountRef Model::find_kept(const Entry &e, uint64_t account) const
{
    const auto &all = shards[e.shard].accounts;
    auto it = all.find(account);
    return it == all.end() || it->second->removed_ms == 0 ? nullptr : it->second;
}

Outcome Model::account_remove(const Entry &e)
{
    auto req = unpack<Pb__OpAccountRemove>(e.op);
    Outcome o;
    AccountRef a = find(e, req->account);
    if (a != nullptr && req->before_modseq != 0 && a->modseq >= req->before_modseq) {
        o.status = ERR_STALE;
        return o;
    }
    if (a == nullptr && req->erase) {
        a = find_kept(e, req->account);
    }
    o.status = a == nullptr ? ERR_NOTFOUND : OK;
    if (o.status == OK && !e.dry) {
        a->live = false;
        a->removed_ms = e.level >= 5 && e.keep && !req->erase ? e.entry_ms : 0;
        a->purging = true;
        tick(*a);
        o.changed = true;
    }
    return o;
}

Outcome Model::account_restore(const Entry &e)
{
    auto req = unpack<Pb__OpAccountRestore>(e.op);
    Outcome o;
    AccountRef a = find_kept(e, req->account);
    o.status = a == nullptr ? ERR_NOTFOUND : a->purging ? ERR_LOCKED : OK;
    if (o.status == OK && !e.dry) {
        a->live = true;
        a->removed_ms = 0;
        rename_account(*a, req->name);
        tick(*a);
        o.changed = true;
    }
    return o;
}

Outcome Model::account_rename(const Entry &e)
{
    auto req = unpack<Pb__OpAccountRename>(e.op);
    Outcome o;
    AccountRef a = find(e, req->account);
    o.status = a == nullptr ? ERR_NOTFOUND : OK;
    if (o.status == OK && !e.dry && a->name != req->name) {
        rename_account(*a, req->name);
        o.changed = true;
        if (e.level >= 9) {
            tick(*a);
        }
    }
    return o;
}

Outcome Model::dir_account_rename(const Entry &e)
{
    auto req = unpack<Pb__OpDirAccountRename>(e.op);
    Outcome o;
    std::string from = lower(req->from);
    std::string to = lower(req->to);
    if (names.count(from) == 0 || names.at(from).account != req->account) {
        o.status = ERR_NOTFOUND;
    } else if (names.count(to) != 0 || aliases.count(to) == 0 || aliases.at(to) != std::set<std::string>{from}) {
        o.status = dir_free(to);
    }
    if (o.status != OK || e.dry) {
        return o;
    }
    names[to] = names.at(from);
    given[req->account] = to;
    names.erase(from);
    aliases.erase(to);
    if (aliases.count(from) != 0) {
        aliases[to] = aliases.at(from);
    }
    aliases[from] = {to};
    o.changed = true;
    return o;
}

Outcome Model::dir_account_restore(const Entry &e)
{
    auto req = unpack<Pb__OpDirAccountRestore>(e.op);
    Outcome o;
    std::string name = lower(req->name);
    bool named = names.count(name) != 0 && names.at(name).account == req->account;
    o.status = named ? OK : dir_free(name);
    if (o.status != OK || e.dry) {
        return o;
    }
    if (!named && given.count(req->account) != 0) {
        names.erase(given.at(req->account));
        aliases.erase(given.at(req->account));
    }
    names[name] = {req->account, req->shard};
    given[req->account] = name;
    o.changed = true;
    return o;
}

} // namespace mail
