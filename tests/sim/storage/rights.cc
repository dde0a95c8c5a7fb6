/* Shared folders: what owners and guests ask for, what the model makes of it, and how the reads must agree. The
 * grantees are made-up ids, since an owner's shard knows no more of them. */
#include <algorithm>

extern "C" {
#include "proto/mail/rights.h"
}

#include "world.h"

namespace mail
{

namespace
{

constexpr uint64_t kGuests[] = {9001, 9002};
constexpr uint64_t kGrantees[] = {9001, 9002, GRANTEE_ANYONE};

std::string acting(uint64_t guest)
{
    Pb__Actor actor = PB__ACTOR__INIT;
    Pb__Acting front = PB__ACTING__INIT;
    actor.account = guest;
    actor.domain = const_cast<char *>("sim.test");
    actor.anyone = true;
    front.actor = &actor;
    return pack(&front.base);
}

uint32_t rights_of(const Rights &rights, uint64_t guest)
{
    auto it = rights.count(guest) != 0 ? rights.find(guest) : rights.find(GRANTEE_ANYONE);
    return it == rights.end() ? 0 : it->second;
}

/* Those of the root and of all mailboxes at or below the name. */
std::vector<Rights *> places(Account &a, const std::string &top)
{
    std::vector<Rights *> all;
    if (top.empty()) {
        all.push_back(&a.root_rights);
    }
    for (const auto &[name, m] : a.tree) {
        if (m != nullptr && (top.empty() || name == top || name.rfind(top + "/", 0) == 0)) {
            all.push_back(&m->rights);
        }
    }
    return all;
}

bool is_grantee(Account &a, uint64_t grantee)
{
    const auto all = places(a, "");
    return std::any_of(all.begin(), all.end(), [=](const Rights *r) { return r->count(grantee) != 0; });
}

enum err answer_to(const MailboxRef &m, uint64_t guest, uint32_t needed)
{
    const uint32_t rights = m == nullptr ? 0 : rights_of(m->rights, guest);
    if ((rights & needed) == needed) {
        return OK;
    }
    return (rights & (RIGHT_LOOKUP | RIGHT_READ)) != 0 ? ERR_PERM : ERR_NOTFOUND;
}

} // namespace

Rights rights_inherited(const Account &a, const std::string &name)
{
    if (name == "INBOX") { /* a new one takes over from the old one */
        auto old = a.tree.find(name);
        return old == a.tree.end() || old->second == nullptr ? Rights() : old->second->rights;
    }
    for (size_t slash = name.rfind('/'); slash != std::string::npos; slash = name.rfind('/', slash - 1)) {
        auto above = a.tree.find(name.substr(0, slash));
        if (above != a.tree.end() && above->second != nullptr) {
            return above->second->rights;
        }
    }
    return a.root_rights;
}

void rights_drop(Account &a, Mailbox &m)
{
    for (const auto &[grantee, rights] : std::exchange(m.rights, {})) {
        a.generation += !is_grantee(a, grantee);
    }
}

void World::op_rights(const AccountRef &a)
{
    std::string name = some_name(*a);
    std::string path;
    const std::string all = pack_range(1, 50);
    const MailboxRef m = some_mailbox(*a, &path);
    const uint64_t pick = below(10);
    RequestRef r;
    if (pick < 7) {
        Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
        op.account = a->id;
        op.subtree = pick < 2;
        op.mailbox = pick == 0 ? op.mailbox : text(name);
        op.grantee = kGrantees[below(3)];
        op.address = op.grantee == GRANTEE_ANYONE ? op.address : const_cast<char *>("guest@sim.test");
        op.mode = static_cast<Pb__OpRightsSet__Mode>(below(3));
        op.rights = chance(25) ? 0 : static_cast<uint32_t>(below(RIGHTS_ALL + 1) | below(RIGHTS_ALL + 1));
        op.generation = a->generation;
        r = request(a->shard, METHOD_RIGHTS_SET, a->id, &op.base);
    } else if (pick < 9) {
        Pb__OpExpunge op = PB__OP_EXPUNGE__INIT;
        op.account = a->id;
        op.mailbox = m == nullptr ? 1000000 : m->id;
        op.uids = bytes_of(all);
        op.only_deleted = true;
        r = request(a->shard, METHOD_EXPUNGE, a->id, &op.base);
    } else {
        Pb__OpMailboxDelete op = PB__OP_MAILBOX_DELETE__INIT;
        op.account = a->id;
        op.name = text(name);
        r = request(a->shard, METHOD_MAILBOX_DELETE, a->id, &op.base);
    }
    if (pick >= 5) {
        r->op = acting(kGuests[below(2)]) + r->op;
    }
    submit(r);
}

enum err Model::guest_refusal(const Entry &e) const
{
    auto front = unpack<Pb__Acting>(e.op);
    if (front->actor == nullptr) {
        return OK;
    }
    const uint64_t guest = front->actor->account;
    AccountRef a = find(e, e.account);
    if (a == nullptr || (!is_grantee(*a, guest) && !is_grantee(*a, GRANTEE_ANYONE))) {
        return ERR_NOTFOUND;
    }
    if (e.method == METHOD_EXPUNGE) {
        return answer_to(by_id(*a, unpack<Pb__OpExpunge>(e.op)->mailbox), guest, RIGHT_READ | RIGHT_EXPUNGE);
    }
    const bool deletes = e.method == METHOD_MAILBOX_DELETE;
    const std::string name = deletes ? unpack<Pb__OpMailboxDelete>(e.op)->name : unpack<Pb__OpRightsSet>(e.op)->mailbox;
    MailboxRef m;
    enum err status = named(*a, name, &m);
    return status != OK ? status : answer_to(m, guest, deletes ? RIGHT_DELETE : RIGHT_ADMIN);
}

Outcome Model::rights_set(const Entry &e)
{
    auto req = unpack<Pb__OpRightsSet>(e.op);
    Outcome o;
    AccountRef a = find(e, req->account);
    const std::string top = name_canonical(req->mailbox);
    MailboxRef m;
    o.status = a == nullptr ? ERR_NOTFOUND : req->subtree && top.empty() ? OK : named(*a, top, &m);
    if (o.status == ERR_NOTFOUND && a != nullptr && req->subtree && a->tree.count(top) != 0) {
        o.status = OK; /* \NoSelect */
    }
    if (o.status != OK) {
        return o;
    }
    const auto chosen = req->subtree ? places(*a, top) : std::vector<Rights *>{&m->rights};
    const bool had = is_grantee(*a, req->grantee);
    const bool gives = req->rights != 0 && req->mode != PB__OP_RIGHTS_SET__MODE__REMOVE && !chosen.empty();
    o.status = gives && !had && req->generation != a->generation ? ERR_STALE : OK;
    if (o.status != OK || e.dry) {
        return o;
    }
    for (Rights *place : chosen) {
        uint32_t &rights = (*place)[req->grantee];
        const uint32_t after[] = {req->rights, rights | req->rights, rights & ~req->rights};
        if (std::exchange(rights, after[req->mode]) != after[req->mode]) {
            tick(*a);
        }
        if (rights == 0) {
            place->erase(req->grantee);
        }
    }
    a->generation += is_grantee(*a, req->grantee) ? 0 : 1 + had;
    o.changed = true;
    return o;
}

void Reader::check_rights(Account &a)
{
    std::map<std::string, Rights> want = {{"", a.root_rights}};
    std::map<std::string, Rights> got = {{"", {}}};
    std::string meta;
    Pb__ReadRights req = PB__READ_RIGHTS__INIT;
    req.account = a.id;
    req.scope = PB__READ_RIGHTS__SCOPE__ALL;
    ASSERT_EQ(call(METHOD_RIGHTS, &req.base, &meta, nullptr), OK);
    auto res = unpack<Pb__ReadRightsResult>(meta);
    for (const Pb__FolderRights *f : std::vector(res->folders, res->folders + res->n_folders)) {
        for (size_t i = 0; i < f->n_grantees; i++) {
            got[f->name][f->grantees[i]] = f->rights[i];
        }
    }
    for (const auto &[name, m] : a.tree) {
        if (m != nullptr && !m->rights.empty()) {
            want[name] = m->rights;
        }
    }
    EXPECT_EQ(got, want);
    EXPECT_EQ(res->generation, a.generation);
    for (auto it = a.tree.begin(); it != a.tree.end() && want.size() > 1; ++it) {
        Pb__ReadSelect select = PB__READ_SELECT__INIT;
        select.account = a.id;
        select.name = text(it->first);
        EXPECT_EQ(call(METHOD_SELECT, &select.base, &meta, nullptr, acting(kGuests[0])),
                  answer_to(it->second, kGuests[0], RIGHT_READ))
            << it->first;
    }
}

} // namespace mail
