/* The input is the file node.tables, as it is and with a right head and checksum around it; and it is a neighbour's
 * answer to a request for changes, and to one for tables. Tables that are taken encode to a file that gives them back.
 * The same goes for the peers in node.stamps. */
#include <memory>
#include <string>

extern "C" {
#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/directory/tables.h"
#include "storage/mailbox/pb.h"
#include "storage/node/cluster/stamps.h"
#include "storage/node/cluster/table_content.h"
#include "storage/node/gossip/gossip.h"
#include "storage/node/gossip/tables_file.h"
}

namespace
{

const struct u128 CLUSTER = {{1}};

void tables_use(const struct tables *t)
{
    struct table_content *content;
    Pb__ReadMapResult map = PB__READ_MAP_RESULT__INIT;
    uint64_t version;
    SCOPED_ARENA(arena, 16 << 20);
    SCOPED_BUF(file, TABLES_FILE_BYTES_MAX);
    SCOPED(tables_fini) struct tables again = {};
    if (table_content_new(t, &content) == OK) {
        table_content_free(content);
        ASSERT(dir_tables_map(t, PB__TABLE_KIND__TABLE_NODE, &arena, &map) == OK);
    }
    ASSERT(tables_file_encode(t, 5, &CLUSTER, &file) == OK);
    ASSERT(tables_file_decode(buf_slice(&file), &CLUSTER, &again, &version) == OK);
    ASSERT(version == 5 && again.digest == t->digest);
}

void file_try(const std::string &bytes)
{
    uint64_t version;
    SCOPED(tables_fini) struct tables t = {};
    if (tables_file_decode(slice_make(bytes.data(), bytes.size()), &CLUSTER, &t, &version) == OK) {
        tables_use(&t);
    }
}

std::string as_rows_of_a_file(const std::string &rows)
{
    const struct tables none = {};
    uint8_t checksum[4];
    SCOPED_BUF(empty, 100);
    ASSERT(tables_file_encode(&none, 1, &CLUSTER, &empty) == OK);
    const std::string bytes = std::string(buf_slice(&empty).p, buf_slice(&empty).p + empty.len - 4) + rows;
    put_le32(checksum, crc32c(0, bytes.data(), bytes.size()));
    return bytes + std::string(checksum, checksum + 4);
}

void stamps_try(const std::string &peers)
{
    const auto none = std::make_unique<struct stamps>();
    const auto read = std::make_unique<struct stamps>();
    uint8_t checksum[4];
    SCOPED_BUF(file, STAMPS_FILE_BYTES_MAX);
    ASSERT(stamps_file_encode(none.get(), 7, &file) == OK);
    std::string bytes = std::string(buf_slice(&file).p, buf_slice(&file).p + file.len - 4) + peers;
    put_le32(checksum, crc32c(0, bytes.data(), bytes.size()));
    bytes.append(checksum, checksum + 4);
    if (stamps_file_decode(slice_make(bytes.data(), bytes.size()), read.get()) == OK) {
        buf_reset(&file);
        ASSERT(stamps_file_encode(read.get(), read->own, &file) == OK);
        ASSERT(slice_eq(buf_slice(&file), slice_make(bytes.data(), bytes.size())));
    }
}

void answer_try(const Pb__ReadMapResult *map)
{
    const struct gossip_config cfg = {
        .self = {1}, .run = 1, .sequence = 1, .level = 9, .shards_max = 8, .page_bytes = 0};
    const struct gossip_row rows[] = {{{1}, false, true, true}, {{2}, false, true, true}, {{3}, false, true, true}};
    const struct gossip_table table = {rows, 3, false, "tcp://a:1"};
    const struct gossip_view sight = {false, PB__REPLICA_HEALTH__REPLICA_SOUND,
                                      [](void *, struct node_id, struct rpc_ip *) { return true; }, nullptr};
    SCOPED(tables_fini) struct tables have = {};
    struct gossip *x;
    ASSERT(gossip_new(&cfg, &x) == OK && gossip_set_table(x, &table, 1000) == OK);
    for (uint64_t now_ms = 1000; now_ms <= 3000; now_ms += 1000) {
        SCOPED(tables_fini) struct tables fresh = {};
        uint64_t version;
        unsigned asked = 0;
        gossip_tick(x, &sight, now_ms);
        for (struct gossip_request r; gossip_next(x, &have, &r);) {
            const struct gossip_reply reply = {r.to, map, 1, now_ms, now_ms};
            ASSERT(++asked < 20); /* the same answer must not keep it asking */
            gossip_take(x, &have, &reply);
        }
        if (gossip_fetched(x, &fresh, &version)) {
            tables_use(&fresh);
            ASSERT(tables_advance(&have, &fresh, version) == OK);
        }
    }
    gossip_free(x);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const std::string input(data, data + size);
    ProtobufCMessage *map;
    SCOPED_ARENA(arena, 16 << 20);
    stamps_try(input);
    file_try(input);
    file_try(as_rows_of_a_file(input));
    if (pb_unpack(&pb__read_map_result__descriptor, slice_make(data, size), &arena, &map) == OK) {
        answer_try(reinterpret_cast<const Pb__ReadMapResult *>(map));
    }
    return 0;
}
