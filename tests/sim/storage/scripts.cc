/* Sieve scripts: what clients ask for, what the model makes of it, and how the reads must agree. A large put is given
 * up after its first piece, which no reader may notice. */
extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/script.h"
}

#include "world.h"

namespace mail
{

void World::op_script(const AccountRef &a)
{
    std::string name(1, static_cast<char>('a' + below(3)));
    std::string other(1, static_cast<char>('a' + below(3)));
    uint64_t pick = below(10);
    if (pick < 5) {
        Pb__OpScriptPut op = PB__OP_SCRIPT_PUT__INIT;
        bool given_up = chance(4);
        std::string content(given_up ? SCRIPT_PIECE_BYTES : below(9000), static_cast<char>('A' + below(26)));
        op.account = a->id;
        op.name = text(name);
        op.text_bytes = static_cast<uint32_t>(content.size() + given_up);
        op.piece = bytes_of(content);
        Pb__ScriptCompare first = PB__SCRIPT_COMPARE__INIT; /* as a user's first rule is put */
        first.activate = true;
        op.compare = pick == 0 && options_.level >= LEVEL_SCRIPT_COMPARE ? &first : nullptr;
        submit(request(a->shard, METHOD_SCRIPT_PUT, a->id, &op.base));
    } else if (pick < 7) {
        Pb__OpScriptActivate op = PB__OP_SCRIPT_ACTIVATE__INIT;
        op.account = a->id;
        name.resize(chance(80));
        op.name = text(name);
        submit(request(a->shard, METHOD_SCRIPT_ACTIVATE, a->id, &op.base));
    } else if (pick < 8) {
        Pb__OpScriptRename op = PB__OP_SCRIPT_RENAME__INIT;
        op.account = a->id;
        op.from = text(name);
        op.to = text(other);
        submit(request(a->shard, METHOD_SCRIPT_RENAME, a->id, &op.base));
    } else {
        Pb__OpScriptDelete op = PB__OP_SCRIPT_DELETE__INIT;
        op.account = a->id;
        op.name = text(name);
        submit(request(a->shard, METHOD_SCRIPT_DELETE, a->id, &op.base));
    }
}

namespace
{

enum err script_put(Account &a, const std::string &op)
{
    auto req = unpack<Pb__OpScriptPut>(op);
    if (req->compare != nullptr && (a.scripts.count(req->name) != 0 || !a.active_script.empty())) {
        return ERR_EXISTS;
    }
    if (req->piece.len == req->text_bytes) {
        a.scripts[req->name] = string_of(req->piece);
        if (req->compare != nullptr) {
            a.active_script = req->name;
        }
    }
    return OK;
}

enum err script_activate(Account &a, const std::string &op)
{
    std::string name = unpack<Pb__OpScriptActivate>(op)->name;
    if (!name.empty() && a.scripts.count(name) == 0) {
        return ERR_NOTFOUND;
    }
    a.active_script = name;
    return OK;
}

enum err script_rename(Account &a, const std::string &op)
{
    auto req = unpack<Pb__OpScriptRename>(op);
    if (a.scripts.count(req->from) == 0) {
        return ERR_NOTFOUND;
    }
    if (!a.scripts.emplace(req->to, a.scripts[req->from]).second) {
        return ERR_EXISTS;
    }
    a.scripts.erase(req->from);
    if (a.active_script == req->from) {
        a.active_script = req->to;
    }
    return OK;
}

enum err script_delete(Account &a, const std::string &op)
{
    std::string name = unpack<Pb__OpScriptDelete>(op)->name;
    if (a.active_script == name) {
        return ERR_LOCKED;
    }
    return a.scripts.erase(name) == 0 ? ERR_NOTFOUND : OK;
}

} // namespace

Outcome Model::script(const Entry &e)
{
    static const std::map<enum method, enum err (*)(Account &, const std::string &)> changes = {
        {METHOD_SCRIPT_PUT, script_put},
        {METHOD_SCRIPT_ACTIVATE, script_activate},
        {METHOD_SCRIPT_RENAME, script_rename},
        {METHOD_SCRIPT_DELETE, script_delete}};
    Outcome o;
    AccountRef a = find(e, e.account);
    if (a == nullptr) {
        o.status = ERR_NOTFOUND;
        return o;
    }
    Account scratch;
    scratch.scripts = a->scripts;
    scratch.active_script = a->active_script;
    o.status = changes.at(e.method)(e.dry ? scratch : *a, e.op);
    o.changed = o.status == OK && !e.dry;
    return o;
}

void Reader::check_scripts(const Account &a)
{
    Pb__ReadScriptList list = PB__READ_SCRIPT_LIST__INIT;
    std::string meta;
    list.account = a.id;
    ASSERT_EQ(call(METHOD_SCRIPT_LIST, &list.base, &meta, nullptr), OK);
    auto res = unpack<Pb__ReadScriptListResult>(meta);
    ASSERT_EQ(res->n_scripts, a.scripts.size());
    size_t i = 0;
    for (const auto &[name, content] : a.scripts) {
        Pb__ReadScript one = PB__READ_SCRIPT__INIT;
        std::string attach;
        EXPECT_EQ(res->scripts[i]->name, name);
        EXPECT_EQ(res->scripts[i++]->active != 0, name == a.active_script);
        one.account = a.id;
        one.text = true;
        if (name != a.active_script) {
            one.name = text(name);
        }
        ASSERT_EQ(call(METHOD_SCRIPT, &one.base, &meta, &attach), OK);
        EXPECT_TRUE(attach == content) << "script " << name;
    }
}

} // namespace mail
