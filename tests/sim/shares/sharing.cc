/* The users: devices that work with their own mail and a share, and owners who change the rights. */
#include "sharing.h"

#include <algorithm>

extern "C" {
#include "proto/mail/rights.h"
#include "proto/schema/rights.pb-c.h"
}

#include "../storage/wire.h"

namespace sharing
{

using post::CallRef;
using post::NEVER;
using post::Span;

constexpr unsigned ORIGINALS = 3;
constexpr uint64_t INSISTS_MS = 240000;

Options on_cluster(const post::PostOptions &cluster)
{
    Options o;
    static_cast<post::PostOptions &>(o) = cluster;
    o.shards = std::max(o.shards, 3u);
    o.accounts = 1;
    o.devices = 3;
    o.pause_ms = 500;
    o.converge_ms = 240000;
    o.cross_copies = true;
    o.packed_from_ms = 0;
    return o;
}

Sharing::Sharing(uint64_t seed, const Options &o) : Post(seed, o), options_(o)
{
}

Sharing::~Sharing()
{
    close();
}

void Sharing::ask(const CallRef &c, std::function<void(const Answer &, Span)> then)
{
    c->done = std::move(then);
    start(c);
}

/* Only a leap outlasts the deadline. It also ends all attempts that are under way, so a new call is safe then. */
void Sharing::insist(const CallRef &c, std::function<void(const Answer &)> then)
{
    const post::Call fresh = *c;
    c->deadline = now() + INSISTS_MS;
    ask(c, [this, fresh, then](const Answer &a, Span) {
        if (a.status == ERR_TIMEOUT && has_long_time()) {
            CallRef again = std::make_shared<post::Call>(fresh);
            again->shard = believed(*devices_[fresh.device], *accounts_.at(fresh.account));
            again->issue_ms = wall_ms();
            return insist(again, then);
        }
        ASSERT_EQ(a.status, OK);
        then(a);
    });
}

void Sharing::prepare()
{
    Post::prepare();
    share_folders();
}

void Sharing::share_folders()
{
    for (unsigned uid = 1; uid <= ORIGINALS; uid++) {
        for (auto &[id, a] : accounts_) {
            originals_[id][uid] = next_marker_;
            append(devices_[(id - 1) * post.devices].get(), "Sent", next_marker_++, 0, 0);
            if (uid == 1) {
                set_rights(a.get(), RIGHTS_ALL, [] {});
            }
        }
        for (int i = 0; i < 600 && !calls_.empty(); i++) {
            step_ms(100);
        }
    }
}

/* --- owners --- */

/* It insists: a grant of unknown result could arrive after the next revocation. */
void Sharing::set_rights(Account *owner, uint32_t rights, std::function<void()> then)
{
    Pb__OpRightsSet op = PB__OP_RIGHTS_SET__INIT;
    op.account = owner->id;
    op.subtree = true;
    op.grantee = owner->id % accounts_.size() + 1;
    op.rights = rights;
    const std::string address = "u" + std::to_string(op.grantee) + "@sim.test";
    op.address = mail::text(address);
    CallRef c = call(devices_[(owner->id - 1) * post.devices].get(), METHOD_RIGHTS_SET, &op.base);
    insist(c, [then](const Answer &) { then(); });
}

void Sharing::archive_uidnext(Account *owner, std::function<void(uint32_t)> then)
{
    Pb__ReadMailboxes op = PB__READ_MAILBOXES__INIT;
    op.account = owner->id;
    op.name = const_cast<char *>("Archive");
    CallRef c = call(devices_[(owner->id - 1) * post.devices].get(), METHOD_MAILBOXES, &op.base);
    insist(c, [then](const Answer &a) { then(mail::unpack<Pb__ReadMailboxesResult>(a.meta)->mailboxes[0]->uidnext); });
}

/* Only the guest writes to Archive. */
void Sharing::revoke(Account *owner)
{
    Share *share = &shares_[owner->id];
    auto grant = [this, owner, share](uint32_t before) {
        archive_uidnext(owner, [this, owner, share, before](uint32_t after) {
            EXPECT_EQ(after, before) << "a copy has arrived after the revocation";
            share->revoked = NEVER;
            set_rights(owner, RIGHTS_ALL, [share] { share->changing = false; });
        });
    };
    share->changing = true;
    set_rights(owner, RIGHT_LOOKUP, [this, owner, share, grant] {
        share->revoked = stamp();
        archive_uidnext(owner, [this, grant](uint32_t before) { later(below(2500), [=] { grant(before); }); });
    });
}

bool Sharing::rights_are_changing() const
{
    return std::any_of(shares_.begin(), shares_.end(), [](const auto &share) { return share.second.changing; });
}

void Sharing::clients()
{
    Post::clients();
    change_shares();
}

void Sharing::change_shares()
{
    if (quiet()) {
        return;
    }
    for (auto &[id, a] : accounts_) {
        if (!shares_[id].changing && per_min(options_.revoke_per_min)) {
            revoke(a.get());
        }
    }
    if (per_min(options_.quota_per_min)) {
        Device *d = devices_[below(devices_.size())].get();
        Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
        op.account = d->account->id;
        op.quota_messages = chance(60) ? 0 : 1 + below(30);
        start(call(d, METHOD_QUOTA_SET, &op.base));
    }
}

/* --- devices --- */

post::Account *Sharing::shared_with(const Device *d)
{
    return accounts_[d->account->id == 1 ? accounts_.size() : d->account->id - 1].get();
}

void Sharing::rest(Device *d)
{
    d->busy = false;
    d->next_at = now() + below(post.pause_ms + 1);
}

void Sharing::check_refused(const Device *d, const Account *owner, const Answer &a, Span s)
{
    if (owner != d->account && shares_[owner->id].revoked < s.begun) {
        EXPECT_NE(a.status, OK) << "a guest is served after the revocation";
        happened["requests refused after a revocation"] += a.status == ERR_PERM;
    }
}

void Sharing::append(Device *d, const std::string &folder, uint64_t marker, uint64_t staged_index, uint32_t shard)
{
    const post::Mail &m = ledger.mail(marker, 200 + marker * 37 % 900);
    const packed_mail::Form form = form_of(staged_index != 0 ? "" : m.body, m.record);
    Pb__OpAppend op = PB__OP_APPEND__INIT;
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    messages_[marker].octets = m.body;
    source.size = static_cast<uint32_t>(m.body.size());
    source.staged_index = staged_index;
    op.account = d->account->id;
    op.mailbox = mail::text(folder);
    op.body = &source;
    op.internal_s = static_cast<int64_t>(marker);
    form.fill(&op);
    CallRef c = call(d, METHOD_APPEND, &op.base);
    c->body = form.attachment;
    c->stays = staged_index != 0;
    c->shard = c->stays ? shard : c->shard;
    messages_[marker].least = 1;
    ask(c, [this, d, marker](const Answer &a, Span) {
        if (a.status != OK) {
            messages_[marker].least = 0;
            messages_[marker].most = a.sure ? 0 : 1;
        }
        rest(d);
    });
}

/* A body that was staged as a blob is staged again by a cross copy, however small it is. */
void Sharing::append_new(Device *d)
{
    const uint64_t marker = next_marker_++;
    if (chance(80)) {
        append(d, options_.inbox, marker, 0, 0);
        return;
    }
    const std::string body = ledger.mail(marker, 200 + marker * 37 % 900).body;
    Pb__OpStageBegin op = PB__OP_STAGE_BEGIN__INIT;
    op.account = d->account->id;
    op.size = static_cast<uint32_t>(body.size());
    op.mailbox = mail::text(options_.inbox);
    CallRef begin = call(d, METHOD_STAGE_BEGIN, &op.base);
    ask(begin, [this, d, marker, body, begin](const Answer &a, Span) {
        if (a.status != OK) {
            return rest(d);
        }
        Pb__OpStageChunk chunk = PB__OP_STAGE_CHUNK__INIT;
        chunk.account = d->account->id;
        chunk.staged_index = mail::unpack<Pb__OpStageBeginResult>(a.meta)->staged_index;
        chunk.raw_bytes = static_cast<uint32_t>(body.size());
        CallRef c = call(d, METHOD_STAGE_CHUNK, &chunk.base);
        c->stays = true;
        c->shard = begin->shard;
        c->staged_index = chunk.staged_index;
        c->staged_raw_bytes = chunk.raw_bytes;
        c->body = packed_mail::blob(body);
        ask(c, [this, d, marker, index = c->staged_index, shard = c->shard](const Answer &sent, Span) {
            sent.status == OK ? append(d, options_.inbox, marker, index, shard) : rest(d);
        });
    });
}

void Sharing::moved(const Place &from, const Answer &a)
{
    if (a.status == OK) {
        for (uint32_t uid : mail::uids_of(mail::unpack<Pb__OpCopyResult>(a.meta)->source_uids)) {
            EXPECT_TRUE(moved_away_[from].insert(uid).second) << "two MOVEs report UID " << uid;
            happened["messages moved"]++;
        }
    }
}

/* Moves the messages to the other account or within their own, or expunges one. */
void Sharing::act(Device *d, Account *owner, const std::string &folder, const Listing &picked)
{
    const std::string to = chance(50) ? options_.inbox : "Drafts";
    std::vector<uint32_t> uids;
    for (const auto &[uid, marker] : picked) {
        uids.push_back(uid);
    }
    const Account *other = owner == d->account ? shared_with(d) : d->account;
    const bool crosses = chance(70);
    const bool expunges = !crosses && chance(20);
    auto then = [=, this](const Answer &a, Span s) {
        check_refused(d, crosses ? shared_with(d) : owner, a, s);
        if (!expunges) {
            moved({owner->id, folder}, a);
        }
        rest(d);
    };
    if (crosses) {
        return cross_copy({d, d->account->id, owner, mailbox_of(*owner, folder), uids, other, to, true}, then);
    }
    if (expunges) {
        const std::string one = mail::pack_uids({uids[0]});
        Pb__OpExpunge op = PB__OP_EXPUNGE__INIT;
        op.account = owner->id;
        op.mailbox = mailbox_of(*owner, folder);
        op.uids = mail::bytes_of(one);
        messages_[picked.begin()->second].least = 0;
        return ask(call_as(d, d->account->id, *owner, METHOD_EXPUNGE, &op.base), then);
    }
    const std::string all = mail::pack_uids(uids);
    Pb__OpMove op = PB__OP_MOVE__INIT;
    op.account = owner->id;
    op.mailbox = mailbox_of(*owner, folder);
    op.uids = mail::bytes_of(all);
    op.to = mail::text(to);
    ask(call_as(d, d->account->id, *owner, METHOD_MOVE, &op.base), then);
}

/* All devices prefer the oldest messages, so that they race. */
void Sharing::pick(Device *d)
{
    Account *owner = chance(50) ? d->account : shared_with(d);
    const std::string folder = chance(60) ? options_.inbox : "Drafts";
    const Pb__ReadFetch op = fetch_of_dates(*owner, folder);
    ask(call_as(d, d->account->id, *owner, METHOD_FETCH, &op.base), [=, this](const Answer &a, Span s) {
        Listing picked;
        check_refused(d, owner, a, s);
        for (const auto &message : listing_of(a)) {
            if (picked.size() < 4 && chance(60)) {
                picked.insert(message);
            }
        }
        picked.empty() ? rest(d) : act(d, owner, folder, picked);
    });
}

/* The own originals to the share's Archive, or the share's to the own Junk. As a leaver's copies do, some
 * name the UIDNEXT that they expect, which is wrong if another copy has come between. */
void Sharing::copy_originals(Device *d)
{
    const bool gives = chance(70);
    const Account *from = gives ? d->account : shared_with(d);
    const Account *to = gives ? shared_with(d) : d->account;
    const Place place = {to->id, gives ? "Archive" : "Junk"};
    const Listing &known = promised_[place];
    const uint32_t uidnext = known.empty() || chance(50) ? 0 : known.rbegin()->first + 1;
    copies_[place][from->id].most++;
    cross_copy({d, d->account->id, from, mailbox_of(*from, "Sent"), {1, 2, 3}, to, place.second, false, uidnext},
               [=, this](const Answer &a, Span s) {
                   Copies &copies = copies_[place][from->id];
                   const auto uids = mail::uids_of(mail::unpack<Pb__OpCopyResult>(a.meta)->dest_uids);
                   check_refused(d, shared_with(d), a, s);
                   EXPECT_EQ(uids.size(), a.status == OK ? ORIGINALS : 0);
                   EXPECT_TRUE(uidnext == 0 || uids.empty() || uids[0] == uidnext) << "another copy has come between";
                   copies.least += a.status == OK;
                   copies.most -= a.status != OK && a.sure;
                   for (uint32_t i = 0; i < uids.size(); i++) {
                       promised_[place][uids[i]] = originals_[from->id][i + 1];
                   }
                   rest(d);
               });
}

void Sharing::use(Device *d)
{
    d->busy = true;
    if (chance(20)) {
        append_new(d);
    } else if (chance(25)) {
        copy_originals(d);
    } else {
        pick(d);
    }
}

} // namespace sharing
