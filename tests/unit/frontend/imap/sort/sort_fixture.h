/* Rows as storage makes them, and tables of such rows. */
#pragma once

#include <string>

#include <gtest/gtest.h>

extern "C" {
#include "frontend/imap/sort/sort_table.h"
}

struct Set : uidset {
    Set() : uidset{}
    {
    }
    Set(uint32_t first, uint32_t last) : uidset{}
    {
        EXPECT_EQ(OK, uidset_add_range(this, first, last));
    }
    ~Set()
    {
        uidset_fini(this);
    }
    Set(const Set &) = delete;
};

inline std::string row_of(const std::string &key, uint32_t uid, const std::string &links = "")
{
    std::string row = "...." + key + "...." + links;
    uint8_t *p = reinterpret_cast<uint8_t *>(row.data());
    put_le16(p, static_cast<uint16_t>(key.size() + SORT_UID_BYTES));
    put_le16(p + 2, static_cast<uint16_t>(links.size()));
    put_be32(p + SORT_ROW_HEAD_BYTES + key.size(), uid);
    return row;
}

struct Table : sort_table {
    Table() : sort_table{}
    {
    }
    ~Table()
    {
        sort_table_fini(this);
    }
    Table(const Table &) = delete;

    /* The rows of `old` that `keep` names, and further ones. */
    enum err merge(const Table &old, const uidset &keep, const std::string &more, bool links = false)
    {
        sort_batch batch = {};
        batch.links = links;
        enum err e = uidset_copy(&uids, &keep);
        e = e == OK ? sort_batch_add(&batch, slice_make(more.data(), more.size()), &keep) : e;
        e = e == OK ? sort_table_merge(&old, &batch, this) : e;
        sort_batch_fini(&batch);
        return e;
    }
};
