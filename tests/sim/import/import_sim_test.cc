/* The import and the switch, on the cluster of tests/sim/mail. Every account is remote, and its source changes for as
 * long as nobody freezes it. Devices are runs of the importer, which race and give up at any step; some of them are
 * switches. Once an account is local they append mail and take late mail. Accounts move meanwhile. What is checked:
 *
 *     - a switched account has the messages, flags and UIDLs that the source had at the switch
 *     - no APPEND succeeds before the switch, and none that was acknowledged is lost
 *     - late mail is there once, or not at all if no run was told that it is
 *
 * PB_SIM_SEED and the other variables are those of sim_mail. */
#include "../mail/swarm.h"
#include "../storage/wire.h"
#include "tests/unit/storage/apply/import_requests.h"

namespace
{

using import_requests::Change;
using import_requests::Pop3;
using import_requests::Request;
using post::Answer;
using post::Device;
using post::env;

#ifdef PB_SANITIZE_address
constexpr uint64_t SEEDS = 2;
#else
constexpr uint64_t SEEDS = 10;
#endif

constexpr size_t SOURCE_MESSAGES_MAX = 12;

struct Stored {
    uint64_t marker; /* it is also the message's date */
    uint64_t flags;
    bool operator==(const Stored &other) const
    {
        return marker == other.marker && flags == other.flags;
    }
};
using Listing = std::map<uint32_t, Stored>;

/* The INBOX of one account at the source. */
struct Source {
    import_requests::Folder folder = {"INBOX", 7, 1};
    Listing messages;
    unsigned switches = 0; /* under way. One whose result is unknown stays, since the source may be closed */
    bool may_be_local = false;
    bool is_local = false;
    std::map<uint32_t, uint64_t> late;  /* markers by UID */
    std::set<uint64_t> appended, taken; /* acknowledged markers */
};

struct Job {
    Device *device;
    Source *source;
    import_requests::Run run;
    Source seen = {};
    uint64_t mailbox = 0;
    size_t open = 0;
    bool failed = false;
};
using JobRef = std::shared_ptr<Job>;

template <class T> mail::Msg<T> answer(const ProtobufCMessageDescriptor &type, const Answer &a)
{
    return mail::Msg<T>(&type, a.meta);
}

std::string uidl_of(uint64_t marker)
{
    return "m" + std::to_string(marker);
}

Request fetch_request(uint64_t account, uint64_t mailbox)
{
    const std::string all = mail::pack_range(1, UINT32_MAX - 1);
    Pb__ReadFetch op = PB__READ_FETCH__INIT;
    op.account = account;
    op.mailbox = mailbox;
    op.uids = mail::bytes_of(all);
    op.columns = FETCH_COL_INTERNAL | FETCH_COL_FLAGS | FETCH_COL_POP3;
    return {METHOD_FETCH, mail::pack(&op.base)};
}

Listing stored_of(const Answer &fetched)
{
    auto r = mail::unpack<Pb__ReadFetchResult>(fetched.meta);
    Listing all;
    for (size_t i = 0; i < r->rows; i++) {
        all[get_le32(r->uid.data + 4 * i)] = {get_le64(r->internal_s.data + 8 * i), get_le64(r->flags.data + 8 * i)};
    }
    for (size_t i = 0; i < r->n_pop3; i++) {
        EXPECT_EQ(mail::string_of(r->pop3[i]->uidl), uidl_of(all[r->pop3[i]->uid].marker));
    }
    return all;
}

class Importing : public post::Post
{
  public:
    using Post::Post;
    ~Importing() override
    {
        close();
    }

  private:
    std::map<uint64_t, Source> sources_;

    void ask(Device *d, const Request &r, std::function<void(const Answer &)> then)
    {
        const Pb__ReadMoves empty = PB__READ_MOVES__INIT;
        post::CallRef c = call(d, r.method, &empty.base);
        c->op = r.op;
        c->body = r.body;
        c->done = [then = std::move(then)](const Answer &a, post::Span) { then(a); };
        start(c);
    }

    void rest(Device *d)
    {
        d->busy = false;
        d->next_at = now() + below(post.pause_ms + 1);
    }

    import_requests::Letter letter(uint32_t uid, const Stored &m)
    {
        const post::Mail &content = ledger.mail(m.marker, 200 + m.marker * 37 % 900);
        return {uid,
                content.body,
                content.record,
                m.flags,
                {},
                Pop3{uid, uidl_of(m.marker)},
                0,
                static_cast<uint32_t>(below(PACKED_ALL + 1)),
                static_cast<int64_t>(m.marker)};
    }

    void prepare() override
    {
        Post::prepare();
        for (auto &[id, a] : accounts_) {
            ask(devices_[(id - 1) * post.devices].get(), import_requests::Run(id).set_source("old"),
                [](const Answer &r) { EXPECT_EQ(r.status, OK); });
        }
        for (int i = 0; i < 600 && !calls_.empty(); i++) {
            step_ms(100);
        }
    }

    void change_source(Source *s)
    {
        auto some = std::next(s->messages.begin(), static_cast<long>(below(s->messages.size() + 1)));
        if (chance(3)) {
            s->folder.uidvalidity++;
        } else if (s->messages.size() < SOURCE_MESSAGES_MAX && (some == s->messages.end() || chance(40))) {
            s->folder.uidnext += static_cast<uint32_t>(below(3));
            s->messages[s->folder.uidnext++] = {next_marker_++, 0};
        } else if (some != s->messages.end() && chance(50)) {
            s->messages.erase(some);
        } else if (some != s->messages.end()) {
            some->second.flags = below(FLAG_SYSTEM_MASK + 1);
        }
    }

    /* --- a run --- */

    void step(const JobRef &j, const Request &r, std::function<void(const Answer &)> then)
    {
        ask(j->device, r, [this, j, then = std::move(then)](const Answer &a) {
            happened["steps that were fenced"] +=
                a.status == ERR_PERM || a.status == ERR_STALE || a.status == ERR_LOCKED;
            a.status == OK ? then(a) : give_up(j);
        });
    }

    /* The source opens only when no attempt of this switch can make the account local any more. */
    void give_up(const JobRef &j)
    {
        if (j->run.freeze_id == 0) {
            return rest(j->device);
        }
        ask(j->device, j->run.release(), [this, j](const Answer &a) {
            if (a.status == OK) {
                j->source->is_local |=
                    !answer<Pb__OpRemoteSetResult>(pb__op_remote_set_result__descriptor, a)->remote->remote;
                j->source->switches--;
            }
            rest(j->device);
        });
    }

    void list(const JobRef &j)
    {
        j->seen = *j->source;
        step(j, j->run.put(j->seen.folder), [this, j](const Answer &made) {
            j->mailbox = answer<Pb__OpImportFolderResult>(pb__op_import_folder_result__descriptor, made)->mailbox;
            step(j, fetch_request(j->run.account, j->mailbox), [this, j](const Answer &a) {
                later(j->run.freeze_id == 0 ? below(3000) : 0,
                      [this, j, here = stored_of(a)] { send_difference(j, here); });
            });
        });
    }

    void send_difference(const JobRef &j, const Listing &here)
    {
        std::vector<Request> requests;
        std::vector<Change> changes;
        for (const auto &[uid, m] : here) {
            const auto there = j->seen.messages.find(uid);
            changes.push_back(there == j->seen.messages.end() ? Change{uid, true}
                                                              : Change{uid, false, there->second.flags});
        }
        requests.push_back(j->run.change(j->mailbox, changes));
        for (const auto &[uid, m] : j->seen.messages) {
            if (here.count(uid) == 0) {
                requests.push_back(j->run.message(j->mailbox, letter(uid, m)));
            }
        }
        j->open = requests.size();
        for (const Request &r : requests) {
            ask(j->device, r, [this, j](const Answer &a) {
                happened["steps that were fenced"] += a.status == ERR_PERM || a.status == ERR_LOCKED;
                j->failed = j->failed || a.status != OK;
                if (--j->open == 0) {
                    j->failed || j->run.freeze_id == 0 ? give_up(j) : make_local(j);
                }
            });
        }
    }

    void make_local(const JobRef &j)
    {
        j->source->may_be_local = true;
        step(j, j->run.make_local(), [this, j](const Answer &) {
            j->source->is_local = true;
            happened["switches"]++;
            rest(j->device);
        });
    }

    /* --- after the switch --- */

    void append(Device *d, Source *s)
    {
        const uint64_t marker = next_marker_++;
        const import_requests::Letter m = letter(0, {marker, 0});
        Pb__OpAppend op = PB__OP_APPEND__INIT;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        body.size = static_cast<uint32_t>(m.raw.size());
        op.account = d->account->id;
        op.mailbox = mail::text(s->folder.name);
        op.body = &body;
        op.record = mail::bytes_of(m.record);
        op.internal_s = m.internal_s;
        ask(d, {METHOD_APPEND, mail::pack(&op.base), m.raw}, [this, d, s, marker](const Answer &a) {
            if (a.status == OK) {
                EXPECT_TRUE(s->may_be_local) << "a remote account has taken an APPEND";
                s->appended.insert(marker);
            }
            rest(d);
        });
    }

    /* Any of the late messages, as a run that believes to have taken those before it. */
    void take_late(Device *d, Source *s)
    {
        if (s->taken.size() == s->late.size()) {
            s->late[s->folder.uidnext + static_cast<uint32_t>(s->late.size())] = next_marker_++;
        }
        const auto [uid, marker] = *std::next(s->late.begin(), static_cast<long>(below(s->late.size())));
        std::string file; /* every second account has files */
        if (d->account->id % 2 == 0) {
            file = std::to_string(uid);
            file.resize(IMPORT_FILE_BYTES, ' ');
        }
        const Request r = import_requests::Run(d->account->id).late(s->folder, uid, letter(uid, {marker, 0}), file);
        ask(d, r, [this, d, s, marker = marker](const Answer &a) {
            if (a.status == OK) {
                happened["late messages"] += s->taken.insert(marker).second;
            }
            rest(d);
        });
    }

    void use(Device *d) override
    {
        Source *s = &sources_[d->account->id];
        d->busy = true;
        for (int i = 0; i < 4 && s->switches == 0 && !s->is_local; i++) {
            change_source(s);
        }
        if (chance(s->is_local ? 40 : 10)) {
            return append(d, s);
        }
        if (s->is_local && chance(80)) {
            return take_late(d, s);
        }
        const bool switches = !s->is_local && now() > post.ms / 3 && chance(30);
        auto j = std::make_shared<Job>(Job{d, s, import_requests::Run(d->account->id, switches ? stamp() : 0)});
        if (!switches) {
            return list(j);
        }
        s->switches++;
        step(j, j->run.freeze(), [this, j](const Answer &) { list(j); });
    }

    /* --- the end --- */

    Answer read_now(post::Account *a, const Request &r)
    {
        post::Call c;
        Answer got;
        c.shard = where(*a, nullptr);
        c.method = r.method;
        c.account = a->id;
        c.op = r.op;
        EXPECT_EQ(read(leader_of(c.shard), c, &got), OK);
        return got;
    }

    void check_switched(post::Account *a, const Source &s)
    {
        Pb__ReadSelect select = PB__READ_SELECT__INIT;
        select.account = a->id;
        select.name = mail::text(s.folder.name);
        auto inbox = mail::unpack<Pb__ReadSelectResult>(read_now(a, {METHOD_SELECT, mail::pack(&select.base)}).meta);
        Listing found = stored_of(read_now(a, fetch_request(a->id, inbox->info->mailbox)));
        std::multiset<uint64_t> added;
        for (auto it = found.lower_bound(s.folder.uidnext); it != found.end(); it = found.erase(it)) {
            added.insert(it->second.marker);
            EXPECT_EQ(added.count(it->second.marker), 1u) << "message " << it->second.marker << " is there twice";
        }
        EXPECT_EQ(inbox->info->uidvalidity, s.folder.uidvalidity);
        EXPECT_TRUE(found == s.messages) << found.size() << " messages, and " << s.messages.size() << " at the source";
        for (const auto *markers : {&s.appended, &s.taken}) {
            for (uint64_t marker : *markers) {
                EXPECT_EQ(added.count(marker), 1u) << "message " << marker << " is lost";
            }
        }
    }

    void check_end() override
    {
        for (auto &[id, a] : accounts_) {
            SCOPED_TRACE("account " + std::to_string(id));
            Pb__ReadAccount op = PB__READ_ACCOUNT__INIT;
            op.account = id;
            auto r =
                mail::unpack<Pb__ReadAccountResult>(read_now(a.get(), {METHOD_ACCOUNT, mail::pack(&op.base)}).meta);
            ASSERT_NE(r->remote, nullptr);
            if (r->remote->remote) {
                EXPECT_FALSE(sources_[id].is_local);
            } else {
                check_switched(a.get(), sources_[id]);
            }
        }
    }
};

/* The first seed has a high load and few faults, so that it shows all that the workload does. */
post::PostOptions options_of(uint64_t seed)
{
    post::PostOptions o = seed % 8 == 1 ? post::fierce(seed) : post::swarm(seed);
    o.shards = 3;
    o.accounts = 1;
    o.devices = 3;
    o.pause_ms = 500;
    o.converge_ms = 240000;
    o.packed_from_ms = 0;
    o.move_per_min = seed % 2 == 1 ? 30 : 0;
    o.ms = env("PB_SIM_MS", 12000);
    if (seed % 8 == 1) {
        o.crash_per_min = o.transfer_per_min = 10;
    }
    return o;
}

TEST(ImportSim, ASwitchedAccountHasWhatItsSourceHadAndNoRunChangesIt)
{
    std::map<std::string, uint64_t> happened;
    const uint64_t last = env("PB_SIM_SEED", env("PB_SIM_SEEDS", SEEDS));
    const uint64_t first = env("PB_SIM_SEED", env("PB_SIM_FROM", 1));
    for (uint64_t seed = first; seed <= last && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        Importing w(seed, options_of(seed));
        w.run();
        for (const auto &[what, n] : w.happened) {
            happened[what] += n;
        }
    }
    for (const char *what : {"switches", "steps that were fenced", "late messages"}) {
        EXPECT_TRUE(first != 1 || happened[what] > 0) << what;
    }
}

} // namespace
