/* Mail for large lists. Each message names two lists with the same members, so two attempts compete for its steps.
 * The members change, and come in a new order, whenever a relay reads them. */
#include <algorithm>

#include "relay.h"

namespace sending
{

constexpr size_t STEP_MEMBERS = 3;
constexpr int CHANGE_PERCENT = 20;
static const std::string MEMBERS_DOMAIN = "members.test";

void Sending::add_list_member(Parts *parts, const std::string &id)
{
    const Pb__QueueParcel *parcel = make_parcel(parts, id, MEMBERS_DOMAIN, false);
    for (size_t i = 0; i < parcel->n_rcpts; i++) {
        lists_[id].push_back({0, parcel->rcpts[i]->address});
    }
}

/* The sender names itself beside the lists, and is also a member. Mail that a script redirects to a list waits in an
 * account, and moves with it. */
void Sending::send_to_lists(post::Device *d)
{
    Parts parts;
    const uint64_t sender = d->account->id;
    const std::string id = make_submission(sender, true);
    Submission *submission = &checker.submissions.at(id);
    for (const auto &[account, a] : accounts_) {
        if (a->shard != 0) {
            lists_[id].push_back({account, make_copy(&parts, id, account)->address});
        }
    }
    add_list_member(&parts, id);
    std::vector<Pb__QueueParcel *> lists(2);
    for (Pb__QueueParcel *&list : lists) {
        list = make_parcel(&parts, id, QUEUE_SITE_LOCAL_NAME, false);
        list->site = site_of(QUEUE_SITE_LOCAL_NAME);
        for (size_t i = 0; i < list->n_rcpts; i++) {
            checker.recipients.at(list->rcpts[i]->address).dropped = true; /* Only the members get copies. */
        }
    }
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueMail mail = PB__QUEUE_MAIL__INIT;
    Pb__OpSend op = PB__OP_SEND__INIT;
    message.id = parts.text(id);
    message.reverse_path = message.originator = parts.text(address_of(sender));
    message.flags = QUEUE_FLAG_LOCAL | QUEUE_FLAG_LIST;
    mail.message = &message;
    mail.lifetime_ms = LIFETIME_MS;
    parts.list(&mail.parcels, &mail.n_parcels, lists);
    parts.list(&op.mails, &op.n_mails, {&mail});
    if (chance(50)) {
        mail.account = sender;
    } else {
        parts.list(&mail.served, &mail.n_served, {sender});
        parts.list(&op.recipients, &op.n_recipients, {make_copy(&parts, id, sender)});
    }
    post::CallRef c = send_call(d, believed(*d, *d->account), sender, op, submission->body);
    c->done = [this, d, submission](const post::Answer &a, post::Span) { sent(d, submission, a); };
    start(c);
}

/* A member who joins or leaves during the expansion may miss the message, but must not get it twice. */
std::vector<ListMember> Sending::unserved_members(const std::string &id, const std::string &served)
{
    std::vector<ListMember> &all = lists_.at(id);
    if (!quiet() && chance(CHANGE_PERCENT)) {
        Parts parts;
        const size_t leaver = all.size() - 1;
        add_list_member(&parts, id);
        for (size_t i = leaver; i < all.size(); i++) {
            checker.recipients.at(all[i].address).dropped = true;
        }
        all.erase(all.begin() + static_cast<ptrdiff_t>(leaver));
        happened["lists changed"]++;
    }
    std::rotate(all.begin(), all.begin() + static_cast<ptrdiff_t>(below(all.size())), all.end());
    std::set<uint64_t> keys;
    for (size_t at = 0; at < served.size(); at += 8) {
        keys.insert(get_le64(reinterpret_cast<const uint8_t *>(served.data()) + at));
    }
    std::vector<ListMember> left;
    std::copy_if(all.begin(), all.end(), std::back_inserter(left),
                 [&](const auto &m) { return keys.count(m.key()) == 0; });
    happened["expansions resumed"] += keys.size() > 1 && !left.empty();
    return left;
}

static Pb__QueueMail *mail_for_member(Parts *parts, Pb__QueueMail mail, const std::string &address)
{
    auto *rcpt = parts->keep<Pb__QueueRcpt>(PB__QUEUE_RCPT__INIT);
    auto *parcel = parts->keep<Pb__QueueParcel>(PB__QUEUE_PARCEL__INIT);
    rcpt->address = parts->text(address);
    parcel->domain = parts->text(MEMBERS_DOMAIN);
    parcel->site = site_of(MEMBERS_DOMAIN);
    parts->list(&parcel->rcpts, &parcel->n_rcpts, {rcpt});
    parts->list(&mail.parcels, &mail.n_parcels, {parcel});
    mail.lifetime_ms = LIFETIME_MS;
    return parts->keep(mail);
}

post::CallRef Sending::list_step_call(post::Device *d, uint32_t shard, const Pb__QueueWork &work, uint32_t number,
                                      const std::vector<ListMember> &members)
{
    Parts parts;
    Pb__QueueMail notices = PB__QUEUE_MAIL__INIT;
    notices.message = parts.keep(*work.message);
    notices.message->flags = 0;
    std::vector<Pb__QueueMail *> mails = {&notices};
    std::map<uint32_t, std::vector<Pb__Recipient *>> by_shard;
    std::vector<uint64_t> keys;
    for (const ListMember &m : members) {
        keys.push_back(m.key());
        if (m.account == 0) {
            mails.push_back(mail_for_member(&parts, notices, m.address));
        } else {
            by_shard[believed(*d, *accounts_.at(m.account))].push_back(make_copy(&parts, work.message->id, m.account));
        }
    }
    Pb__OpSend op = PB__OP_SEND__INIT;
    parts.list(&op.recipients, &op.n_recipients, by_shard[shard]);
    by_shard.erase(shard);
    std::vector<Pb__Handoff *> handoffs;
    for (const auto &[home, recipients] : by_shard) {
        Pb__Handoff *h = handoffs.emplace_back(parts.keep<Pb__Handoff>(PB__HANDOFF__INIT));
        h->shard = home;
        parts.list(&h->recipients, &h->n_recipients, recipients);
    }
    parts.list(&op.handoffs, &op.n_handoffs, handoffs);
    parts.list(&op.mails, &op.n_mails, mails);
    op.list_step = parts.keep<Pb__ListStep>(PB__LIST_STEP__INIT);
    op.list_step->ref = work.ref;
    op.list_step->number = number;
    parts.list(&op.list_step->members, &op.list_step->n_members, keys);
    post::CallRef c = send_call(d, shard, work.ref->account, op, checker.submissions.at(work.message->id).body);
    c->stays = true;
    return c;
}

void Relay::expand(const AttemptRef &a)
{
    Pb__ReadListProgress read = PB__READ_LIST_PROGRESS__INIT;
    read.account = a->work->ref->account;
    read.email = a->work->ref->email;
    a->stage = Stage::CALLING;
    start(w_->call_at(device, a->shard, read.account, METHOD_LIST_PROGRESS, &read.base),
          [this, a](const post::Answer &r) {
              if (r.status != OK) {
                  return finish(a.get());
              }
              mail::Msg<Pb__ReadListProgressResult> progress(&pb__read_list_progress_result__descriptor, r.meta);
              send_list_step(a, progress->next_step, w_->unserved_members(a->work->message->id, r.attach));
          });
}

void Relay::send_list_step(const AttemptRef &a, uint32_t number, std::vector<ListMember> members)
{
    if (members.empty()) {
        a->verdicts.assign(a->work->parcel->n_rcpts, PB__QUEUE_OUTCOME__RESULT__DELIVERED);
        return finish(a.get());
    }
    const auto end = members.begin() + static_cast<ptrdiff_t>(std::min(members.size(), STEP_MEMBERS));
    const post::CallRef c = w_->list_step_call(device, a->shard, *a->work, number, {members.begin(), end});
    members.erase(members.begin(), end);
    start(c, [this, a, number, members](const post::Answer &r) {
        w_->happened["list steps refused as stale"] += r.status == ERR_STALE;
        if (r.status != OK) {
            return finish(a.get());
        }
        send_list_step(a, number + 1, members);
    });
}

} // namespace sending
