/* What users do with their mail. They choose from the leader's rows. */
extern "C" {
#include "proto/mail/flags.h"
}

#include "../body.hh"
#include "site.h"

namespace archiving
{

constexpr size_t LINE_BYTES = 78;
constexpr size_t POOL_LINES = 4000;
constexpr size_t HOLE_LINES_MIN = 421; /* 32 KiB */
constexpr size_t MESSAGES_MAX = 10;    /* of an account */

/* --- the nodes' cache --- */

/* A pack is there some time after a miss, from one of the buckets and for a moment. */
struct Cache : archive_reader {
    static constexpr uint64_t DOWNLOAD_MS = 10, LIFE_MS = 300;

    enum err read(const archive_range &range, buf *out)
    {
        const std::string key = archive_object_of(&range.pack).key;
        uint64_t &missed_ms = misses[key];
        if (site->now() > missed_ms + LIFE_MS) {
            missed_ms = site->now();
        }
        const auto &objects = outside->buckets[missed_ms / LIFE_MS % outside->buckets.size()].objects;
        const auto it = objects.find(key);
        if (site->now() < missed_ms + DOWNLOAD_MS || it == objects.end() ||
            it->second.size() < range.offset + range.bytes) {
            return ERR_COLD;
        }
        return buf_append(out, it->second.data() + range.offset, range.bytes);
    }

    const Site *site;
    const Outside *outside;
    std::map<std::string, uint64_t> misses;
};

void Site::cache_begin()
{
    cache_ = std::make_shared<Cache>();
    cache_->site = this;
    cache_->outside = outside_;
    cache_->copy = [](void *me, const archive_range *range, buf *out) {
        return static_cast<Cache *>(me)->read(*range, out);
    };
    cache_->ctx = cache_.get();
    archive_ = cache_.get();
}

/* --- new mail --- */

static std::string base64_lines(size_t n, uint64_t draw)
{
    static const std::string pool = [] {
        std::string all = body_of(1, POOL_LINES * LINE_BYTES);
        for (char &c : all) {
            c = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"[c & 63];
        }
        for (size_t end = LINE_BYTES; end <= all.size(); end += LINE_BYTES) {
            all.replace(end - 2, 2, "\r\n");
        }
        return all;
    }();
    return pool.substr(draw % (POOL_LINES - n) * LINE_BYTES, n * LINE_BYTES);
}

const Mail &Site::compose()
{
    Mail m;
    m.body = "Subject: " + std::to_string(outside_->mails.size()) +
             "\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n";
    const size_t text_lines = chance(6) ? BODY_INLINE_MAX / LINE_BYTES + 1 : 1 + below(5);
    m.body += base64_lines(text_lines, below(POOL_LINES));
    for (uint64_t parts = chance(80) ? 1 : 2 + below(2); parts > 0; parts--) {
        const size_t lines = HOLE_LINES_MIN - 1 + below(chance(12) ? 1600 : 12);
        m.body += "--b\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n";
        m.body += base64_lines(lines, below(POOL_LINES));
        m.attachment_bytes += lines < HOLE_LINES_MIN ? 0 : lines * LINE_BYTES - 2;
    }
    for (m.body += "--b--\r\n"; outside_->mails.count(m.body.size()) != 0;) {
        m.body += "x\r\n";
    }
    m.record = post::record_of(m.body);
    return outside_->mails[m.body.size()] = m;
}

/* `then` gets only a success. */
void Site::request(post::Device *d, const post::CallRef &c, const Reply &then)
{
    d->busy = true;
    c->done = [d, then](const post::Answer &a, post::Span) {
        d->busy = false;
        if (a.status == OK && then) {
            then(a);
        }
    };
    start(c);
}

/* The recipients share one body. */
void Site::deliver(post::Device *d, const Mail &m)
{
    std::deque<Pb__Recipient> recipients;
    std::vector<Pb__Recipient *> all;
    for (const auto &[id, a] : accounts_) {
        if (id != removable_ && believed(*d, *a) == believed(*d, *d->account)) {
            all.push_back(&recipients.emplace_back());
            pb__recipient__init(all.back());
            all.back()->account = id;
        }
    }
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    const packed_mail::Form form = form_of(m.body, m.record);
    source.size = m.body.size();
    op.recipients = all.data();
    op.n_recipients = all.size();
    op.body = &source;
    form.fill(&op);
    const post::CallRef c = call(d, METHOD_DELIVER, &op.base);
    c->body = form.attachment;
    request(d, c, [=, this](const post::Answer &) {
        for (const Pb__Recipient &r : recipients) {
            acknowledged_[{r.account, source.size}] = wall_ms();
        }
    });
}

void Site::upload(post::Device *d, const Mail &m)
{
    Pb__OpStageBegin op = PB__OP_STAGE_BEGIN__INIT;
    op.account = d->account->id;
    op.size = m.body.size();
    const post::CallRef c = call(d, METHOD_STAGE_BEGIN, &op.base);
    request(d, c, [this, d, &m, sent = c.get()](const post::Answer &a) {
        upload_from(d, m, sent->shard, mail::unpack<Pb__OpStageBeginResult>(a.meta)->staged_index, 0);
    });
}

void Site::upload_from(post::Device *d, const Mail &m, uint32_t shard, uint64_t index, uint32_t offset)
{
    if (offset == m.body.size()) {
        return append(d, m, shard, index);
    }
    const std::string octets = m.body.substr(offset, STAGE_CHUNK_BYTES - below(STAGE_CHUNK_BYTES / 2));
    Pb__OpStageChunk op = PB__OP_STAGE_CHUNK__INIT;
    op.account = d->account->id;
    op.staged_index = index;
    op.offset = offset;
    op.raw_bytes = octets.size();
    const post::CallRef c = call(d, METHOD_STAGE_CHUNK, &op.base);
    c->stays = true;
    c->shard = shard;
    c->staged_index = index;
    c->staged_offset = offset;
    c->staged_raw_bytes = op.raw_bytes;
    c->body = packed_mail::blob(octets);
    request(d, c, [=, this, &m](const post::Answer &) { upload_from(d, m, shard, index, offset + op.raw_bytes); });
}

/* index: of its reservation in that shard, or 0. Half of the mail is old already. */
void Site::append(post::Device *d, const Mail &m, uint32_t shard, uint64_t index)
{
    Pb__OpAppend op = PB__OP_APPEND__INIT;
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    const packed_mail::Form form = form_of(index != 0 ? "" : m.body, m.record);
    source.size = m.body.size();
    source.staged_index = index;
    op.account = d->account->id;
    op.mailbox = const_cast<char *>("INBOX");
    op.body = &source;
    op.internal_s = chance(50) ? 0 : (wall_ms() - 100 * DAY_MS) / 1000;
    form.fill(&op);
    const post::CallRef c = call(d, METHOD_APPEND, &op.base);
    c->stays = index != 0;
    c->shard = shard;
    c->body = form.attachment;
    request(d, c, [=, this](const post::Answer &) { acknowledged_[{d->account->id, source.size}] = wall_ms(); });
}

/* --- mail that is there --- */

void Site::copy(post::Device *d, const Stored &m)
{
    const std::string uids = mail::pack_uids({m.uid});
    Pb__OpCopy op = PB__OP_COPY__INIT;
    op.account = d->account->id;
    op.mailbox = m.mailbox;
    op.uids = mail::bytes_of(uids);
    op.to = const_cast<char *>("Archive");
    request(d, call(d, METHOD_COPY, &op.base));
}

void Site::copy_across(post::Device *d, const Stored &m)
{
    const post::Account *to = accounts_.at(1 + (d->account->id + below(accounts_.size() - 1)) % accounts_.size()).get();
    const bool moves = chance(50);
    if (moves) {
        expunged_.insert({d->account->id, m.size});
    }
    d->busy = true;
    cross_copy({d, 0, d->account, m.mailbox, {m.uid}, to, "INBOX", moves},
               [d](const post::Answer &, post::Span) { d->busy = false; });
}

void Site::expunge(post::Device *d, const Stored &m)
{
    const std::string uids = mail::pack_uids({m.uid});
    Pb__OpExpunge op = PB__OP_EXPUNGE__INIT;
    op.account = d->account->id;
    op.mailbox = m.mailbox;
    op.uids = mail::bytes_of(uids);
    expunged_.insert({op.account, m.size});
    request(d, call(d, METHOD_EXPUNGE, &op.base));
}

void Site::undelete(post::Device *d, const Stored &m)
{
    Pb__OpUndelete op = PB__OP_UNDELETE__INIT;
    uint8_t row[12];
    put_le64(row, m.expunged_ms);
    put_le32(row + 8, m.uid);
    op.account = d->account->id;
    op.mailbox = m.mailbox;
    op.rows = {sizeof(row), row};
    request(d, call(d, METHOD_UNDELETE, &op.base));
}

/* It asks twice, since the first read of a hole only begins the download. */
void Site::read_range(post::Device *d, const Stored &m)
{
    Pb__ReadBody op = PB__READ_BODY__INIT;
    op.account = d->account->id;
    op.mailbox = m.mailbox;
    op.uid = m.uid;
    op.offset = chance(30) ? 0 : below(m.size);
    op.length = 1 + below(100000);
    op.end = m.size;
    const Reply compare = [this, op](const post::Answer &a) {
        EXPECT_TRUE(a.attach == outside_->mails.at(op.end).body.substr(op.offset, op.length))
            << "a user of account " << op.account << " reads other octets than were stored";
    };
    const post::CallRef first = call(d, METHOD_BODY, &op.base);
    const post::CallRef second = call(d, METHOD_BODY, &op.base);
    request(d, first, compare);
    later(3 * Cache::DOWNLOAD_MS, [=, this] {
        request(d, second, [=, this](const post::Answer &a) {
            happened["reads that waited for a bucket"] += first->answer.status == ERR_COLD;
            compare(a);
        });
    });
}

void Site::use(post::Device *d)
{
    std::vector<Stored> all;
    d->next_at = now() + 1 + below(post.pause_ms);
    const uint32_t home = users_work_ ? where(*d->account, nullptr) : 0;
    if (home == 0 || !look_latest(home, [&](const struct store *s) { all = messages_of(s, d->account->id); })) {
        return;
    }
    if (all.size() < MESSAGES_MAX / 2 || (all.size() < MESSAGES_MAX && chance(30))) {
        const Mail &m = compose();
        if (m.body.size() > BODY_INLINE_MAX) {
            return upload(d, m);
        }
        return d->account->id != removable_ && chance(25) ? deliver(d, m) : append(d, m, home, 0);
    }
    const Stored &m = all[below(all.size())];
    const uint64_t draw = below(100);
    if (m.expunged_ms != 0) {
        undelete(d, m);
    } else if (draw < 40 || all.size() > MESSAGES_MAX + 2) {
        expunge(d, m);
    } else if (draw < 48) {
        copy(d, m);
    } else if (draw < 63) {
        copy_across(d, m);
    } else {
        read_range(d, m);
    }
}

} // namespace archiving
