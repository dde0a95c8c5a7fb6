/* A segment of the full-text index whose checksums are right and whose content is not: a sound one, changed by the
 * input. It is searched, checked and rewritten. It may hide matches, since it lies, but it never invents one, makes no
 * search fail, and what is written from it can be read. */
#include <set>

extern "C" {
#include "storage/search/search.h"
#include "storage/text/indexing/text_builder.h"
}

#include "tests/fuzz/shard_build.hh"

namespace
{

using namespace proto_build;
using namespace shard_build;

struct Sound {
    text_head head = {};
    std::string content;

    explicit Sound(const store *shard)
    {
        text_builder b;
        text_limits limits = {};
        buf out;
        uint32_t next = 1;
        text_builder_init(&b);
        buf_init(&out, 1 << 20);
        head.first = 1;
        head.last = 12;
        must(text_builder_read(&b, shard, {kAlice}, &limits, head.last, &next) == OK);
        for (uint32_t gram = 0; gram < 1200; gram++) { /* the shard's mails have no noise */
            must(text_numbers_add(&b.zones[gram % 2].grams, text_posting(gram * 200, gram % 5)) == OK);
        }
        must(text_numbers_add(&b.zones[TEXT_ZONE_BODY].noisy, 1) == OK);
        must(text_builder_encode(&b, &head, &out) == OK);
        content.assign(reinterpret_cast<const char *>(out.base), out.len);
        buf_fini(&out);
        text_builder_fini(&b);
    }
};

void put_changed(kv *index, const store *shard, Sound s, Input *in)
{
    for (unsigned n = in->u8() % 8; n > 0; n--) {
        uint16_t at = in->u16();
        if (at % 16 == 0) {
            reinterpret_cast<uint8_t *>(&s.head)[at / 16 % sizeof(s.head)] = in->u8();
        } else {
            std::string other = in->bytes(1 + in->u8() % 8);
            s.content.replace(at / 16 % s.content.size(), other.size(), other);
        }
    }
    kv_txn *t = nullptr;
    must(kv_begin(index, true, &t) == OK);
    text_rows rows = text_rows_of(t, shard->prefix, {kAlice});
    must(text_segment_put(&rows, s.head, slice_make(s.content.data(), s.content.size())) == OK);
    must(kv_commit(t) == OK);
}

std::set<uint32_t> found(const store *shard, kv *index, const std::string &needle)
{
    Pb__SearchKey key = PB__SEARCH_KEY__INIT;
    text_use use = {index, 0, 0, false};
    search_budget budget = {clock_system(), UINT64_MAX, UINT64_MAX, UINT64_MAX};
    search_result result = {};
    search s = {};
    arena a;
    arena_init(&a, 1 << 20);
    uidset_init(&result.uids);
    key.op = PB__SEARCH_KEY__OP__TEXT;
    key.text = bin(needle);
    s.store = shard;
    s.account = {kAlice};
    s.mailbox = kInbox;
    s.arena = &a;
    s.text = &use;
    s.messages = 12;
    must(search_compile(&s, &key, nullptr) == OK && search_run(&s, 0, &budget, &result) == OK);
    std::set<uint32_t> uids;
    for (uint32_t i = 0; i < uidset_count(&result.uids); i++) {
        uids.insert(uidset_at(&result.uids, i));
    }
    search_fini(&s);
    uidset_fini(&result.uids);
    arena_fini(&a);
    return uids;
}

void compare(const store *shard, kv *index, const std::string &needle)
{
    std::set<uint32_t> all = found(shard, nullptr, needle);
    for (uint32_t uid : found(shard, index, needle)) {
        must(all.count(uid) == 1);
    }
}

/* Returns whether a segment was dropped as unsound. */
bool check(const store *shard, kv *index)
{
    uint64_t from = 0;
    text_change *c = nullptr;
    must(text_index_check(index, shard, {kAlice}, true, &from, &c) == OK);
    bool unsound = c != nullptr && text_change_info(c).unsound > 0;
    must(c == nullptr || text_index_commit(index, c) == OK);
    text_change_free(c);
    return unsound;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static Shard *s = new Shard(1);
    Input in = {data, size};
    kv *index = nullptr;
    store shard;
    s->begin();
    shard.t = s->t;
    memcpy(shard.prefix, s->prefix, sizeof(shard.prefix));
    static const Sound sound(&shard);
    must(kv_mem_new(&index) == OK);
    put_changed(index, &shard, sound, &in);
    compare(&shard, index, "needle");
    compare(&shard, index, in.bytes(in.u8()));
    must(email_drop_row(&shard, {kAlice}, 1, 0) == OK); /* of a deleted mailbox; so that the segment is rewritten */
    (void)check(&shard, index);
    must(!check(&shard, index));
    compare(&shard, index, "hello world");
    kv_close(index);
    s->forget();
    return 0;
}
