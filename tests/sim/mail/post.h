/* The mail workload of the cluster simulator: the replicas run the store's real state machine, nodes answer requests
 * as storage/node does, frontends call them with retries, deadlines and a map of leaders that may be old, and devices
 * use the mail. The ledger (ledger.h) hears what the devices hear, and nothing else. */
#pragma once

extern "C" {
#include "proto/rpc/method.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/apply/fsm.h"
#include "storage/directory/cluster.h"
#include "storage/driver/housekeeping.h"
#include "storage/driver/mover.h"
#include "storage/driver/splitter.h"
#include "storage/queue/parcel.h"
}

#include "../cluster/cluster.h"
#include "../cluster/node.h"
#include "given_up.h"
#include "ledger.h"
#include "tests/support/packed_mail.hh"

struct ProtobufCMessage;
struct archive_reader;

namespace post
{

using cluster::DAY_MS;
using cluster::HOUR_MS;

struct PostOptions : cluster::Options {
    unsigned accounts = 2;   /* of each shard */
    unsigned devices = 2;    /* of each account */
    uint64_t pause_ms = 800; /* of a device between calls, at most */
    int write_percent = 60;
    int folder_percent = 6; /* of the writes: mailboxes made, renamed, deleted */
    int remove_percent = 12;
    int staged_percent = 6;
    size_t mail_max = 2000;
    uint64_t call_delay_ms = 4;
    /* Share of the requests that arrive long after another attempt of the same call was answered. */
    int call_late_percent = 2;
    int call_loss_percent = 2;      /* of requests and of answers */
    int call_partition_per_min = 3; /* of each device and node */
    uint64_t deadline_ms = 15000;
    uint64_t silence_ms = 2500;  /* then another node is asked */
    bool confirm_checks = true;  /* false: a leader may refuse a request without confirming that it still leads */
    int check_percent = 10;      /* of the starts: the whole store is verified */
    int move_per_min = 0;        /* moves of accounts to another shard, if there are three or more shards */
    int grow_per_min = 0;        /* shards added or split, up to added_max; not with table_per_min */
    bool only_splits = false;    /* No shard is added empty. */
    int fence_loss_percent = 0;  /* more loss, of the rows of moves: it keeps fences up for 10 s */
    bool handoffs = false;       /* entries make them even when no account moves */
    bool cross_copies = false;   /* leaders search for them */
    bool full_mailboxes = false; /* handoffs may have to wait for room */
    bool refusals = false;       /* handoffs may be refused for good, and stop waiting for room */
    int wide_percent = 0;        /* of the deliveries: to several shards, a small mailbox and a user who is gone */
    int srs_percent = 0;         /* of the writes of mail: a sender is kept for SRS */
    uint32_t first_shard = 0;    /* that gets accounts */
    uint32_t empty_shards = 0;   /* so many of the last get none */
    uint64_t packed_from_ms = 0; /* until then the cluster is one level below LEVEL_PACKED */
    bool named = false;          /* the directory knows the accounts; none may be in its own shard */
    uint64_t look_ms = 5;        /* how often leaders look for moves, handoffs and cross copies */
    bool followers = false;      /* each account has a client that resyncs (followers.cc); not with packed_from_ms */
};

/* The result of a call. */
struct Answer {
    enum err status = ERR_TIMEOUT;
    std::string meta;
    std::string attach;
    uint32_t moved_to = 0; /* of ERR_MOVED */
    /* The call was carried out, or certainly was not and will not be, whatever other attempts are under way. */
    bool sure = false;
};

/* One call of a frontend: the same id in all its attempts. */
struct Call {
    uint64_t number = 0;
    uint32_t shard = 0;
    enum method method = METHOD_PURGE;
    uint64_t account = 0;
    size_t device = 0;
    std::string id;
    uint64_t issue_ms = 0;
    std::string op;
    std::string body;
    uint64_t staged_index = 0; /* of a chunk */
    uint64_t staged_offset = 0;
    uint32_t staged_raw_bytes = 0;
    bool stays = false; /* it names something in that shard, so it does not follow an account that moved */
    bool keep = false;  /* as in the entry's head; half of the expunges have it anyway */

    uint64_t begun = 0; /* stamp */
    uint64_t deadline = 0;
    uint64_t attempts = 0;
    uint64_t silent_at = 0; /* no answer to the last attempt by then: another one */
    unsigned open = 0;      /* attempts whose result is unknown */
    bool finished = false;
    Answer answer;
    std::function<void(const Answer &, Span)> done;
};
using CallRef = std::shared_ptr<Call>;

/* A selected mailbox, brought up to date by SYNC. */
struct Session {
    uint64_t box = 0;
    uint32_t uidvalidity = 0;
    uint64_t modseq = 0;
    bool valid = false;
    std::set<uint32_t> uids;
};

struct Upload {
    uint64_t marker = 0;
    uint64_t index = 0;
    uint32_t shard = 0;
    size_t sent = 0;
    uint32_t size = 0;
};

struct Device {
    size_t number = 0;
    Account *account = nullptr;
    bool busy = false;
    uint64_t next_at = 0;
    Session session;
    std::map<uint64_t, uint32_t> shards; /* where it takes accounts to live, when that is not where they were made */
};

/* A COPY or MOVE between two accounts. */
struct CrossCopy {
    Device *device;
    uint64_t user; /* a guest in each of the two that is not its own; 0: the operator */
    const Account *from;
    uint64_t mailbox;
    std::vector<uint32_t> uids;
    const Account *to;
    std::string folder;
    bool move;
    uint32_t uidnext = 0; /* not 0: only if the folder still has this one */
};

/* listing.cc */
using Listing = std::map<uint32_t, uint64_t>; /* the date of each UID */
uint64_t mailbox_of(const Account &a, const std::string &folder);
Pb__ReadFetch fetch_of_dates(const Account &a, const std::string &folder);
Listing listing_of(const Answer &fetched);

struct CrossDrive;
struct CrossWait;
struct Drive;
struct Follower;

class Post : public cluster::World
{
  public:
    Post(uint64_t seed, const PostOptions &o);
    ~Post() override;

    PostOptions post;
    Ledger ledger;

  protected:
    struct repl_fsm open(cluster::Node *n, uint32_t shard) override;
    void opened(cluster::Node *n, uint32_t shard, const uint8_t *prefix) override;
    void stopped(cluster::Node *n) override;
    void turned(cluster::Node *n) override;
    void clients() override;
    bool idle() override;
    void check_rows(cluster::Node *n, struct kv_txn *t, bool at_end) override;
    void prepare() override;
    void check_end() override;
    uint32_t await_outage() override;
    void after_leap(uint64_t ms) override;
    void check_expired() override;
    void dry_machine(uint32_t shard, const uint8_t prefix[5],
                     const std::function<void(const struct repl_fsm &)> &use) override;
    void restored(
        uint32_t shard,
        const std::function<void(const struct repl_fsm &, const std::function<void(const uint8_t *)> &)> &use) override;

    /* From here on: also for tests/sim/queue, which gives the devices other work. */
    struct Machine {
        Post *post = nullptr;
        cluster::Node *node = nullptr;
        uint32_t shard = 0;
        struct storage_fsm *fsm = nullptr;
        struct repl_fsm inner = {};
        std::vector<std::pair<uint64_t, cluster::Applied>> open;
        struct housekeeping housekeeping = {};
        std::map<uint64_t, std::shared_ptr<Drive>> drives;               /* moves, by account */
        std::map<uint32_t, struct splitter> splitters;                   /* by destination */
        std::map<std::string, std::shared_ptr<CrossDrive>> cross_drives; /* by id */
        std::map<std::pair<uint64_t, uint32_t>, uint64_t> carries;       /* handoffs: not to be sent before */
    };
    using Reply = std::function<void(const Answer &)>;

    /* post.cc */
    static enum err apply(void *ctx, struct kv_txn *t, struct repl_position pos, struct slice data, uint32_t body_bytes,
                          struct buf *result);
    static void committed(void *ctx);
    static void aborted(void *ctx);
    static enum err staged(void *ctx, struct kv_txn *t, uint64_t index, uint32_t bytes);
    static void moved(void *ctx, const uint8_t prefix[5]);
    Machine &machine(const cluster::Node *n, uint32_t shard)
    {
        return *machines_[n->id - 1][shard];
    }
    void housekeep();
    Answer ask_directory(enum method m, const ProtobufCMessage *op);
    void name_accounts();
    void read_everything(Account *a);
    void later(uint64_t ms, std::function<void()> what);
    uint64_t stamp()
    {
        return ++stamp_;
    }

    /* long_time.cc */
    bool is_expired(const cluster::Node *n, const Call &c) const;
    void resolve_accounts();
    void drop_old(cluster::Node *n, uint32_t shard);
    void release_receipts(cluster::Node *n, uint32_t shard);
    bool housekeeping_rests() const;

    /* frontend.cc */
    CallRef call(Device *d, enum method m, const ProtobufCMessage *op);
    void start(const CallRef &c);
    void attempt(const CallRef &c);
    void answered(const CallRef &c, uint64_t attempt, uint64_t node, const Answer &a, uint64_t hint);
    void finish(const CallRef &c, const Answer &a);
    void watch_calls();
    bool is_cut(size_t device, uint64_t node) const;
    bool cut_off(const CallRef &c, uint64_t node);
    uint64_t &leader(const CallRef &c);
    packed_mail::Form form_of(const std::string &octets, const std::string &record);

    /* moving.cc */
    CallRef own_call(cluster::Node *n, uint32_t shard, enum method m, uint64_t account, std::string op);
    void send_own(const CallRef &c, const Reply &reply);
    void start_move();
    void moves();
    void drive_moves(cluster::Node *n, uint32_t shard, const struct store *s);
    void drive(cluster::Node *n, const std::shared_ptr<Drive> &d, const struct store *s);
    void carry(cluster::Node *n, uint32_t shard, const struct store *s);
    void carried(cluster::Node *n, uint32_t shard, const struct handoff_due &due, const Answer &a);
    uint32_t where(const Account &a, unsigned *out_places);
    uint32_t believed(const Device &d, const Account &a) const;
    bool follow(const CallRef &c, const Answer &a);

    /* cross_copies.cc */
    using CrossRef = std::shared_ptr<CrossWait>;
    CallRef call_as(Device *d, uint64_t user, const Account &owner, enum method m, const ProtobufCMessage *op);
    /* The answer has the OpCopyResult. */
    void cross_copy(const CrossCopy &what, std::function<void(const Answer &, Span)> done);
    void cross_start(const CrossRef &w);
    void cross_wait(const CrossRef &w);
    void cross_cancel(const CrossRef &w, enum err why, bool sure);
    void cross_ended(const CrossRef &w, enum err status, bool sure, const std::string &result);
    void cross_copies();
    void cross_drive(cluster::Node *n, uint32_t shard, const struct store *s);
    void cross_send(cluster::Node *n, const std::shared_ptr<CrossDrive> &d, size_t place);

    /* growing.cc */
    void list_nodes();
    void growth();
    void ask_for_growth();
    bool settings_at(cluster::Node *n, struct dir_cluster *out);
    void tell_directory(cluster::Node *n, enum method m, const std::string &op);
    void name_voters(cluster::Node *n, const struct dir_cluster &c);
    void found_groups(cluster::Node *n, const struct dir_cluster &c);
    void drive_split(cluster::Node *n, const struct dir_split &split);

    /* server.cc */
    uint8_t level();
    void serve(cluster::Node *n, const CallRef &c, const Reply &reply);
    void serve_write(cluster::Node *n, const CallRef &c, const Reply &reply);
    bool precheck(cluster::Node *n, const CallRef &c, const Reply &reply);
    void propose(cluster::Node *n, const CallRef &c, const Reply &reply);
    void serve_read(cluster::Node *n, const CallRef &c, const Reply &reply);
    void confirmed(cluster::Node *n, const CallRef &c, const Reply &reply, std::function<void()> then);
    enum err read(cluster::Node *n, const Call &c, Answer *out);

    /* given_up.cc */
    void each_parcel(uint32_t shard, uint64_t account,
                     const std::function<void(const struct parcel_row &, const Pb__QueueParcel &)> &see);
    GivenUp given_up();

    /* device.cc: what devices do */
    bool sometimes(int percent);
    virtual void use(Device *d);

  private:
    bool write_mail(Device *d);
    bool remove_mail(Device *d);
    bool change_folders(Device *d);
    bool read_mail(Device *d);
    Box *some_box(Account *a, bool births);
    std::string name_of(const Account &a, const Box &b);
    std::vector<uint32_t> some_uids(const Box &b, size_t max, bool known_mail);
    void deliver(Device *d);
    void append(Device *d, const Upload *u);
    void upload(Device *d);
    void upload_more(Device *d, const std::shared_ptr<Upload> &u);
    void store(Device *d, Box *b);
    void expunge(Device *d, Box *b);
    void copy(Device *d, Box *b, bool move);
    void create(Device *d);
    void rename(Device *d, Box *b);
    void remove_box(Device *d, Box *b);
    void select(Device *d, Box *b);
    void sync(Device *d);
    void fetch(Device *d, Box *b);
    void body(Device *d, Box *b);
    void list(Device *d);

    /* given_up.cc */
    void deliver_widely(Device *d);
    void check_given_up(Account *a, const GivenUp &all);
    Account gone_; /* no shard has it */

    /* followers.cc */
    void follow_accounts();
    void check_follower(Follower *f);
    std::vector<std::shared_ptr<Follower>> followers_;

    /* srs_senders.cc */
    enum class SrsSender { UNKNOWN, SHORT, LASTING };
    void keep_srs_sender(Device *d);
    void check_srs_senders();
    std::map<std::string, SrsSender> srs_senders_; /* by token */

    /* answers.cc: what their answers tell the ledger */
    void delivered(const std::vector<Account *> &to, uint64_t marker, const Answer &a, Span s);
    void appended(Account *a, uint64_t marker, uint64_t box, const Answer &r, Span s);
    void stored(Account *a, uint64_t box, const std::vector<uint32_t> &uids, int mode, uint64_t flags, const Answer &r,
                Span s);
    void removed(Account *a, uint64_t box, const std::vector<uint32_t> &uids, uint64_t call,
                 const std::set<uint32_t> &gone, bool all, Span s);
    void expunged(Account *a, uint64_t box, const std::vector<uint32_t> &uids, uint64_t call, bool all, const Answer &r,
                  Span s);
    void copied(Account *a, uint64_t box, const std::vector<uint32_t> &uids, uint64_t call, bool move, const Answer &r,
                Span s);
    void selected(Account *a, uint64_t box, Session *session, const Answer &r, Span s);
    void synced(Account *a, Session *session, const Answer &r, Span s);
    void fetched(Account *a, uint64_t box, const std::vector<uint32_t> &uids, const Answer &r, Span s);
    void read_body(Account *a, uint64_t box, uint32_t uid, const Answer &r, Span s);
    void listed(Account *a, const Answer &r, Span s);

  protected:
    std::vector<std::vector<std::unique_ptr<Machine>>> machines_; /* [node][shard] */
    std::multimap<uint64_t, std::function<void()>> later_;
    std::map<uint64_t, std::unique_ptr<Account>> accounts_;
    std::vector<std::unique_ptr<Device>> devices_;
    std::vector<CallRef> calls_;                                 /* not finished */
    std::map<std::pair<size_t, uint32_t>, uint64_t> leaders_;    /* device, shard */
    std::map<std::pair<size_t, uint32_t>, uint64_t> unanswered_; /* attempts in a row, by device and shard */
    std::map<std::pair<size_t, uint64_t>, uint64_t> cut_;        /* device, node: until when */
    uint64_t overloaded_until_ = 0;                              /* nodes that hang until then turn requests away */
    std::map<uint64_t, uint32_t> homes_;       /* the shards of accounts that have moved, as the directory has them */
    std::map<enum method, uint32_t> own_sent_; /* the shard of a leader's last request, since await_outage began */
    uint64_t housekeeping_at_ = 0;             /* when it last had work, or a shard had no leader for it */
    uint64_t stamp_ = 0;
    uint64_t next_marker_ = 1;
    uint64_t next_name_ = 1;
    uint64_t next_call_ = 1;
    bool moving_ = false; /* as of the last look */
    bool growing_ = false;
    bool crossing_ = false;
    uint32_t asked_shards_ = 0;
    struct archive_reader *archive_ = nullptr;   /* for reads and cross copies; it fetches what it misses */
    const struct node_origin *origin_ = nullptr; /* for ReadOrigin */
};

} // namespace post
