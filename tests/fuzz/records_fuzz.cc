/* What a disk gives back: every decoder of a stored row must take any bytes. The first byte chooses the decoder. */
#include <cstdlib>
#include <cstring>
#include <string>

extern "C" {
#include "proto/base/b64.h"
#include "proto/base/uidset.h"
#include "proto/message/message.h"
#include "replication/log/entry.h"
#include "replication/log/key.h"
#include "replication/log/log.h"
#include "replication/raft/raft_configuration.h"
#include "storage/apply/context/entry.h"
#include "storage/kv/kv_mem.h"
}

#include "tests/unit/proto/base/base64.hh"

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

/* A set that decodes is valid, and decodes to the same after encoding it. */
void uids(slice bytes)
{
    uidset a;
    uidset b;
    buf text;
    uidset_init(&a);
    uidset_init(&b);
    buf_init(&text, size_t{1} << 20);
    if (uidset_decode(&a, bytes, 10000) == OK) {
        uint32_t n = uidset_count(&a);
        must(n == 0 || (uidset_has(&a, uidset_max(&a)) && uidset_at(&a, n - 1) == uidset_max(&a)));
        must(uidset_encode(&a, &text) == OK);
        must(uidset_decode(&b, buf_slice(&text), 10000) == OK);
        must(uidset_count(&b) == n && a.n == b.n);
        for (size_t i = 1; i < a.n; i++) {
            must(a.runs[i].first > a.runs[i - 1].last + 1);
        }
    }
    buf_fini(&text);
    uidset_fini(&a);
    uidset_fini(&b);
}

void message(slice bytes)
{
    msg_record r;
    if (msg_record_decode(bytes, &r) != OK) {
        return;
    }
    for (uint32_t i = 0; i < r.n_parts; i++) {
        msg_part p;
        must(msg_part_at(&r, i, &p) != OK || p.body_off <= r.size_bytes);
    }
}

void entry(slice bytes)
{
    entry_head h;
    slice op;
    if (entry_decode(bytes, &h, &op) != OK) {
        return;
    }
    must(op.n + ENTRY_HEAD_BYTES == bytes.n);
    uint8_t head[ENTRY_HEAD_BYTES];
    entry_head_encode(&h, head);
    must(memcmp(head, bytes.p, sizeof(head)) == 0);
}

void strict_base64(slice bytes)
{
    buf plain;
    buf_init(&plain, size_t{1} << 20);
    if (b64_decode(&plain, bytes) == OK) {
        slice p = buf_slice(&plain);
        std::string text = base64(std::string(reinterpret_cast<const char *>(p.p), p.n));
        must(slice_eq(slice_make(text.data(), text.size()), bytes));
    }
    buf_fini(&plain);
}

/* Rows of a replica's log, each with the given bytes, read as at a start and for a catch-up. */
void log_rows(slice bytes)
{
    kv *store = nullptr;
    kv_txn *t = nullptr;
    must(kv_mem_new(&store) == OK);
    must(kv_begin(store, true, &t) == OK);
    const repl_key keys[] = {key_head(1, 'M'), key_index(1, 'L', 1), key_log_chunk(1, 1, 1), key_index(1, 'T', 1),
                             key_index(1, 'C', 1)};
    for (const repl_key &k : keys) {
        must(kv_put(t, repl_key_slice(&k), bytes) == OK);
    }
    buf scratch;
    buf_init(&scratch, REPL_ENTRY_BYTES_MAX);
    repl_meta meta;
    memset(&meta, 0, sizeof(meta));
    log_entry e;
    volatile bool any = log_meta_get(t, 1, &meta) == OK || log_entry_get(t, 1, 1, &e, &scratch) == OK;
    (void)any;
    meta.log_first = 1;
    meta.log_last = 1;
    log_index x;
    memset(&x, 0, sizeof(x));
    volatile bool loaded = log_index_load(t, 1, &meta, &x) == OK;
    (void)loaded;
    log_index_fini(&x);
    buf_fini(&scratch);
    kv_abort(t);
    store->ops->close(store);
}

void configuration(slice bytes)
{
    raft_server_info servers[RAFT_SERVERS_MAX];
    size_t n = 0;
    volatile bool good =
        raft_configuration_get(bytes, servers, &n) == OK && raft_configuration_is_sole(servers, n, node_id{1});
    (void)good;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const decoders[])(slice) = {uids, message, entry, strict_base64, log_rows, configuration};
    if (size > 0) {
        decoders[data[0] % (sizeof(decoders) / sizeof(decoders[0]))](slice_make(data + 1, size - 1));
    }
    return 0;
}
