/* Mail in the forms in which frontends send it (proto/pack), for unit tests, simulators and fuzzers. One thread. */
#pragma once

#include <memory>
#include <string>

extern "C" {
#include "proto/base/assert.h"
#include "proto/pack/blob.h"
#include "proto/pack/record.h"
#include "replication/group/group.h"
#include "replication/log/body.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/row.h"
}

namespace packed_mail
{

struct slice view(const std::string &s);

struct Buffer {
    struct buf b;
    Buffer();
    ~Buffer();
    Buffer(const Buffer &) = delete;
    std::string str() const;
};

void succeeds(enum err e);
struct pack_encoder *encoder();
std::string blob(const std::string &octets);

/* What a request carries of a mail. */
struct Form {
    uint32_t packed = 0;
    std::string record;
    std::string threading;
    std::string attachment;

    Form() = default;
    /* bits: what is compressed. The octets of a staged mail are empty here. */
    Form(const std::string &octets, const std::string &plain_record, uint32_t bits);

    /* Of an OpDeliver, OpAppend or OpSend. */
    template <class Op> void fill(Op *op) const
    {
        op->packed = packed;
        op->record = pb_bytes(view(record));
        op->threading = pb_bytes(view(threading));
    }

    /* The record that reads give: a packed one has lost its hashes for threads. */
    std::string record_as_read() const;
};

/* For shards without Raft: stores a chunk of a staged body as replication does. It takes no index of the log. */
enum err chunk_apply(const struct repl_fsm &fsm, struct kv_txn *t, const uint8_t prefix[5],
                     const struct body_piece &piece, const std::string &bytes);

} // namespace packed_mail
