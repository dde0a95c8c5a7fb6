#include "storage/kv/checkpoint.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "storage/kv/lmdb_page.h"

/* A slot: magic(4) crc32c(4, of what follows) generation(8) store(8) seq(8) txnid(8) page bytes(4) 0(4) meta(256) */
#define SLOT_AT_BYTES 4096
#define SLOT_MAGIC UINT32_C(0x6b704350) /* "PCpk" */
#define SLOT_META_AT 48
#define SLOT_BYTES (SLOT_META_AT + CHECKPOINT_META_BYTES)
#define SLOT_CRC_FROM 8

#define STORE_ID_AT 2048 /* in the first meta page, behind what LMDB writes */

_Static_assert(META_BYTES <= CHECKPOINT_META_BYTES && CHECKPOINT_META_BYTES <= STORE_ID_AT, "a slot holds a meta page");

enum err checkpoint_open(const char *path, bool create, struct checkpoint_file *out, struct buf *why)
{
    char name[4096];
    int n = snprintf(name, sizeof(name), "%s-checkpoint", path);
    ASSERT(n > 0 && (size_t)n < sizeof(name));
    int flags = O_RDWR | O_CLOEXEC;
    if (create) {
        flags |= O_CREAT;
    }
    int fd = open(name, flags, 0600);
    if (fd < 0) {
        enum err e = errno == ENOENT ? ERR_NOTFOUND : ERR_HERE(ERR_IO); /* before the text can change errno */
        return EXPLAIN(why, e, "%s: cannot open: %s", name, strerror(errno));
    }
    out->fd = fd;
    out->generation = 0;
    return OK;
}

void checkpoint_close(struct checkpoint_file *f)
{
    close(f->fd);
}

/* --- slots --- */

static bool slot_decode(const uint8_t *p, struct checkpoint *out, uint64_t *out_generation)
{
    if (get_le32(p) != SLOT_MAGIC || crc32c(0, p + SLOT_CRC_FROM, SLOT_BYTES - SLOT_CRC_FROM) != get_le32(p + 4)) {
        return false;
    }
    *out_generation = get_le64(p + 8);
    out->store = get_le64(p + 16);
    out->seq = get_le64(p + 24);
    out->txnid = get_le64(p + 32);
    out->page_bytes = get_le32(p + 40);
    memcpy(out->meta, p + SLOT_META_AT, sizeof(out->meta));
    return true;
}

static void slot_encode(uint8_t *p, const struct checkpoint *c, uint64_t generation)
{
    memset(p, 0, SLOT_AT_BYTES);
    put_le32(p, SLOT_MAGIC);
    put_le64(p + 8, generation);
    put_le64(p + 16, c->store);
    put_le64(p + 24, c->seq);
    put_le64(p + 32, c->txnid);
    put_le32(p + 40, c->page_bytes);
    memcpy(p + SLOT_META_AT, c->meta, sizeof(c->meta));
    put_le32(p + 4, crc32c(0, p + SLOT_CRC_FROM, SLOT_BYTES - SLOT_CRC_FROM));
}

enum err checkpoint_read(struct checkpoint_file *f, struct checkpoint *out)
{
    f->generation = 0;
    for (int i = 0; i < 2; i++) {
        uint8_t slot[SLOT_BYTES];
        struct checkpoint c;
        uint64_t generation;
        ssize_t n = pread(f->fd, slot, sizeof(slot), (off_t)i * SLOT_AT_BYTES);
        if (n < 0) {
            return ERR_HERE(ERR_IO);
        }
        if (n == (ssize_t)sizeof(slot) && slot_decode(slot, &c, &generation) && generation > f->generation) {
            f->generation = generation;
            *out = c;
        }
    }
    if (f->generation == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err block_write(int fd, const uint8_t *p, off_t at)
{
    if (pwrite(fd, p, SLOT_AT_BYTES, at) != SLOT_AT_BYTES) {
        return errno == ENOSPC || errno == EDQUOT ? ERR_FULL : ERR_HERE(ERR_IO);
    }
    return OK;
}

static enum err slot_write(int fd, const struct checkpoint *c, uint64_t generation)
{
    uint8_t slot[SLOT_AT_BYTES];
    slot_encode(slot, c, generation);
    TRY(block_write(fd, slot, (off_t)(generation % 2) * SLOT_AT_BYTES));
    if (fdatasync(fd) != 0) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

enum err checkpoint_affirm(const struct checkpoint_file *f, const struct checkpoint *c)
{
    return slot_write(f->fd, c, f->generation);
}

enum err checkpoint_write(struct checkpoint_file *f, const struct checkpoint *c)
{
    static const uint8_t empty[SLOT_AT_BYTES];
    if (f->generation == 0) {
        TRY(block_write(f->fd, empty, 0)); /* with the next write both slots have blocks: none lacks space later */
    }
    TRY(slot_write(f->fd, c, f->generation + 1));
    f->generation++;
    return OK;
}

/* --- LMDB's meta pages --- */

static enum err meta_pread(int fd, uint64_t page, uint32_t page_bytes, uint8_t *out)
{
    ssize_t n = pread(fd, out, CHECKPOINT_META_BYTES, (off_t)(page * page_bytes));
    if (n < 0) {
        return ERR_HERE(ERR_IO);
    }
    if (n != CHECKPOINT_META_BYTES || (page_flags(out) & P_META) == 0 || !meta_has_magic(out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err checkpoint_meta_read(int fd, uint64_t txnid, uint32_t page_bytes, uint8_t *out_meta)
{
    TRY(meta_pread(fd, txnid & 1, page_bytes, out_meta));
    if (meta_txn(out_meta) != txnid) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err checkpoint_store_id_write(int fd, uint64_t store)
{
    uint8_t store_id[8];
    put_le64(store_id, store);
    if (pwrite(fd, store_id, sizeof(store_id), STORE_ID_AT) != (ssize_t)sizeof(store_id) || fdatasync(fd) != 0) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

enum err checkpoint_store_id_read(int fd, uint64_t *out_store)
{
    uint8_t store_id[8];
    ssize_t n = pread(fd, store_id, sizeof(store_id), STORE_ID_AT);
    if (n < 0) {
        return ERR_HERE(ERR_IO);
    }
    *out_store = n == (ssize_t)sizeof(store_id) ? get_le64(store_id) : 0;
    return OK;
}

/* LMDB uses the newer of its two meta pages. A page that is newer than the checkpoint is overwritten with the
 * checkpoint's state, under the number of the transaction before. */
static enum err meta_put(int fd, const struct checkpoint *c, uint64_t page, const uint8_t *now)
{
    uint8_t meta[CHECKPOINT_META_BYTES];
    bool its_own = page == (c->txnid & 1);
    if (!its_own && meta_txn(now) < c->txnid) {
        return OK;
    }
    memcpy(meta, c->meta, sizeof(meta));
    page_number_put(meta, page);
    meta_txn_put(meta, its_own || c->txnid == 0 ? c->txnid : c->txnid - 1);
    if (memcmp(now, meta, sizeof(meta)) == 0) {
        return OK;
    }
    ssize_t n = pwrite(fd, meta, sizeof(meta), (off_t)(page * c->page_bytes));
    if (n != (ssize_t)sizeof(meta) || fdatasync(fd) != 0) {
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

enum err checkpoint_restore(int fd, const struct checkpoint *c)
{
    uint8_t now[2][CHECKPOINT_META_BYTES];
    uint64_t store_id = 0;
    TRY(checkpoint_store_id_read(fd, &store_id));
    if (store_id != c->store) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (uint64_t i = 0; i < 2; i++) {
        TRY(meta_pread(fd, i, c->page_bytes, now[i]));
    }
    if (meta_txn(now[0]) < c->txnid && meta_txn(now[1]) < c->txnid) {
        return ERR_HERE(ERR_CORRUPT); /* the file is older than the checkpoint */
    }
    /* The page of the checkpoint's transaction comes first: until it is written, the other one is still the newer. */
    TRY(meta_put(fd, c, c->txnid & 1, now[c->txnid & 1]));
    return meta_put(fd, c, 1 - (c->txnid & 1), now[1 - (c->txnid & 1)]);
}
