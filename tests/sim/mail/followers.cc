/* A client that keeps a copy of a whole account and never lists it again. It learns of folders and of their counters as
 * NOTIFY does, and brings a mailbox whose MODSEQ has changed up to date as QRESYNC does. Each step is a call of its
 * own, so faults and other devices come between any two. In the end the copy must equal the server. */
extern "C" {
#include "proto/mail/flags.h"
#include "proto/schema/folder_changes.pb-c.h"
}

#include "../storage/wire.h"
#include "post.h"

namespace post
{

namespace
{

using Then = std::function<void(const Answer &)>;
using Ask = std::function<void(enum method, const ProtobufCMessage *, const Then &)>;
using Flags = std::map<uint32_t, uint64_t>; /* by UID */

struct Status {
    uint64_t mailbox = 0; /* 0: only the name is known */
    uint64_t modseq = 0;
    uint32_t uidnext = 0;
    uint32_t messages = 0;

    auto tied() const
    {
        return std::make_tuple(mailbox, modseq, uidnext, messages);
    }
};

Status status_of(const Pb__MailboxInfo &m)
{
    return {m.mailbox, m.highestmodseq, m.uidnext, m.messages};
}

struct Cache {
    uint64_t modseq = 0;
    Flags flags;
};

void take_flags(const Answer &a, Flags *io)
{
    auto r = mail::unpack<Pb__ReadFetchResult>(a.meta);
    EXPECT_EQ(r->next_uid, 0u);
    for (size_t i = 0; i < r->rows; i++) {
        (*io)[get_le32(r->uid.data + 4 * i)] = get_le64(r->flags.data + 8 * i);
    }
}

void fetch_flags(const Ask &ask, uint64_t account, uint64_t mailbox, uint32_t uidnext, uint64_t since, const Then &then)
{
    const std::string all = mail::pack_range(1, std::max(uidnext, 2u) - 1);
    Pb__ReadFetch q = PB__READ_FETCH__INIT;
    q.account = account;
    q.mailbox = mailbox;
    q.uids = mail::bytes_of(all);
    q.columns = FETCH_COL_FLAGS;
    q.changed_since = since;
    ask(METHOD_FETCH, &q.base, then);
}

} // namespace

struct Follower {
    Device *device = nullptr;
    uint64_t account = 0;
    bool busy = false;
    uint64_t next_at = 0;
    bool more = true;
    Pb__FolderPosition position = PB__FOLDER_POSITION__INIT;
    std::map<std::string, Status> folders;
    std::map<uint64_t, Cache> caches;
    uint64_t events = 0;
    uint64_t vanished = 0;

    void take_event(const Pb__FolderEvent &e)
    {
        const bool knows_all = position.modseq != 0;
        events++;
        if (e.kind == PB__FOLDER_EVENT__KIND__RENAME) {
            EXPECT_TRUE(folders.erase(e.old_name) == 1 || !knows_all) << e.old_name << " was renamed, and is unknown";
        }
        if (e.folder->nonexistent) {
            EXPECT_TRUE(folders.erase(e.folder->name) == 1 || !knows_all) << e.folder->name << " was deleted twice";
        } else {
            EXPECT_TRUE(folders.emplace(e.folder->name, Status()).second) << e.folder->name << " was made twice";
        }
    }

    void take_mailbox(const Pb__MailboxChange &c)
    {
        EXPECT_TRUE(position.modseq == 0 || folders.count(c.info->name) == 1) << c.info->name << " had no event";
        Status &known = folders[c.info->name];
        const Status now = status_of(*c.info);
        if (c.placed || c.messages) {
            known = now;
        } else {
            known.modseq = now.modseq; /* all that the STATUS of a FlagChange says */
        }
    }

    void read_changes(const Ask &ask, uint32_t max_items)
    {
        Pb__ReadFolderChanges q = PB__READ_FOLDER_CHANGES__INIT;
        q.account = account;
        q.all = true;
        q.position = position.events_modseq != 0 ? &position : nullptr;
        q.max_items = max_items;
        ask(METHOD_FOLDER_CHANGES, &q.base, [this](const Answer &a) {
            mail::Msg<Pb__ReadFolderChangesResult> r(&pb__read_folder_changes_result__descriptor, a.meta);
            ASSERT_FALSE(r->overflow) << "no run has so many events";
            for (size_t i = 0; i < r->n_events; i++) {
                take_event(*r->events[i]);
            }
            for (size_t i = 0; i < r->n_mailboxes; i++) {
                take_mailbox(*r->mailboxes[i]);
            }
            position = *r->position;
            more = r->more;
        });
    }

    /* The cache takes the MODSEQ of the SELECT, and only when all is read. */
    void resync(const Ask &ask, uint64_t mailbox)
    {
        Pb__ReadSelect select = PB__READ_SELECT__INIT;
        select.account = account;
        select.mailbox = mailbox;
        ask(METHOD_SELECT, &select.base, [=, this](const Answer &selected) {
            const Status now = status_of(*mail::unpack<Pb__ReadSelectResult>(selected.meta)->info);
            Pb__ReadVanished q = PB__READ_VANISHED__INIT;
            q.account = account;
            q.mailbox = mailbox;
            q.since = caches[mailbox].modseq;
            ask(METHOD_VANISHED, &q.base, [=, this](const Answer &gone) {
                for (uint32_t uid : mail::uids_of(mail::unpack<Pb__ReadVanishedResult>(gone.meta)->vanished)) {
                    vanished += caches[mailbox].flags.erase(uid);
                }
                fetch_flags(ask, account, mailbox, now.uidnext, caches[mailbox].modseq,
                            [=, this](const Answer &changed) {
                                take_flags(changed, &caches[mailbox].flags);
                                caches[mailbox].modseq = now.modseq;
                            });
            });
        });
    }

    std::vector<uint64_t> stale()
    {
        std::vector<uint64_t> all;
        for (const auto &[name, s] : folders) {
            if (s.mailbox != 0 && caches[s.mailbox].modseq < s.modseq) {
                all.push_back(s.mailbox);
            }
        }
        return all;
    }
};

void Post::follow_accounts()
{
    for (size_t i = followers_.size(); post.followers && i < accounts_.size(); i++) {
        followers_.push_back(std::make_shared<Follower>());
        followers_[i]->device = devices_[i * post.devices].get();
        followers_[i]->account = followers_[i]->device->account->id;
    }
    for (auto &f : followers_) {
        if (f->busy || now() < f->next_at) {
            continue;
        }
        f->next_at = now() + 1 + below(2 * post.pause_ms);
        const Ask ask = [this, f = f.get()](enum method m, const ProtobufCMessage *q, const Then &then) {
            CallRef c = call(f->device, m, q);
            f->busy = true;
            c->done = [f, then](const Answer &a, Span) {
                f->busy = false;
                if (a.status == OK) {
                    then(a);
                }
            };
            start(c);
        };
        const std::vector<uint64_t> stale = f->stale();
        if (!stale.empty() && chance(50)) {
            f->resync(ask, stale[below(stale.size())]);
        } else {
            f->read_changes(ask, static_cast<uint32_t>(below(4)));
        }
    }
}

/* As a session, the follower reads only while the account's MODSEQ is ahead of its position. */
void Post::check_follower(Follower *f)
{
    const uint32_t shard = where(*f->device->account, nullptr);
    const Ask ask = [&](enum method m, const ProtobufCMessage *q, const Then &then) {
        Answer a;
        Call c;
        c.shard = shard;
        c.method = m;
        c.account = f->account;
        c.op = mail::pack(q);
        ASSERT_EQ(read(leader_of(shard), c, &a), OK) << mail::method_name(m);
        then(a);
    };
    Pb__ReadMailboxes q = PB__READ_MAILBOXES__INIT;
    q.account = f->account;
    ask(METHOD_MAILBOXES, &q.base, [&](const Answer &a) {
        auto list = mail::unpack<Pb__ReadMailboxesResult>(a.meta);
        for (int i = 0; i < 100 && (f->more || f->position.modseq < list->modseq); i++) {
            f->read_changes(ask, 0);
        }
        for (uint64_t mailbox : f->stale()) {
            f->resync(ask, mailbox);
        }
        EXPECT_EQ(f->folders.size(), list->n_mailboxes) << "the follower has other folders";
        for (size_t i = 0; i < list->n_mailboxes; i++) {
            const Pb__MailboxInfo &m = *list->mailboxes[i];
            Flags truth;
            fetch_flags(ask, f->account, m.mailbox, m.uidnext, 0, [&](const Answer &all) { take_flags(all, &truth); });
            EXPECT_EQ(f->folders[m.name].tied(), status_of(m).tied()) << "the follower's STATUS of " << m.name;
            EXPECT_EQ(f->caches[m.mailbox].flags, truth) << "the follower's messages of " << m.name;
        }
    });
    happened["folder events followed"] += f->events;
    happened["messages that vanished from a cache"] += f->vanished;
}

} // namespace post
