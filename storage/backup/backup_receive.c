#include "storage/backup/backup_receive.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "storage/backup/backup_io.h"

#define STREAM "the stream"

/* The stream's bytes are written to files while a backup_reader checks them (receive_tee). */
struct receiving {
    backup_read_fn read;
    void *ctx;
    const char *dir;
    struct backup_set *set;
    struct buf *why;
    struct buf head; /* read before there is a file */
    int fd;          /* -1: none */
};

static enum err backup_receive_explain(struct receiving *x, enum err e, const char *what)
{
    return EXPLAIN(x->why, e, "%s: %s", STREAM, what);
}

static enum err receive_tee(void *ctx, void *p, size_t n, size_t *out_n)
{
    struct receiving *x = ctx;
    enum err e = x->read(x->ctx, p, n, out_n);
    if (e != OK || *out_n == 0) {
        return e;
    }
    if (x->fd < 0) {
        return buf_append(&x->head, p, *out_n);
    }
    return backup_fd_write(&x->fd, slice_make(p, *out_n));
}

static enum err file_begin(struct receiving *x, const struct backup_head *h, struct backup_entry *f)
{
    memset(f, 0, sizeof(*f));
    f->kind = h->kind;
    f->shard = h->shard;
    f->first = h->first;
    backup_set_name(x->set, backup_set_number(x->set), f);
    TRY(backup_io_create(x->dir, f->name, &x->fd, x->why));
    return backup_fd_write(&x->fd, buf_slice(&x->head));
}

static enum err file_cancel(struct receiving *x, const struct backup_entry *f)
{
    char path[BACKUP_PATH_BYTES_MAX];
    snprintf(path, sizeof(path), "%s/%s", x->dir, f->name);
    (void)close(x->fd);
    x->fd = -1;
    if (unlink(path) != 0) {
        return EXPLAIN(x->why, ERR_HERE(ERR_IO), "%s: cannot delete it: %s", path, strerror(errno));
    }
    return OK;
}

static enum err file_end(struct receiving *x, const struct backup_reader *r, struct backup_entry *f)
{
    const struct backup_end *end = backup_reader_end(r);
    int fd = x->fd;
    x->fd = -1;
    TRY(backup_io_done(fd));
    f->index = end->index;
    f->term = end->term;
    f->wall_ms = end->wall_ms;
    f->bytes = backup_reader_bytes(r);
    f->crc = backup_reader_crc(r);
    return backup_set_add(x->set, f);
}

static enum err take_file(struct receiving *x, struct backup_reader *r)
{
    const struct backup_head *h = backup_reader_head(r);
    struct backup_entry f;
    struct slice block;
    if (x->set->n == 0) {
        x->set->cluster = h->cluster;
    }
    if (h->shards > x->set->shards) {
        x->set->shards = h->shards;
    }
    TRY(file_begin(x, h, &f));
    enum err e = OK;
    while (e == OK) {
        e = backup_reader_next(r, &block, x->why); /* Reading a block also writes it to the file. */
    }
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (backup_reader_end(r)->index == BACKUP_INDEX_CANCELLED) {
        return file_cancel(x, &f);
    }
    return file_end(x, r, &f);
}

static enum err read_manifest(struct receiving *x, struct backup_reader *r, struct buf *out)
{
    for (;;) {
        struct slice block;
        enum err e = backup_reader_next(r, &block, x->why);
        if (e == ERR_NOTFOUND) {
            return backup_reader_expect_eof(r, x->why);
        }
        TRY(e);
        TRY(buf_append_slice(out, block));
    }
}

/* The stream's manifest must name the files that were received. Only it says whether the run was unsure, and what a
 * full backup lacks. */
static enum err take_manifest(struct receiving *x, struct backup_reader *r)
{
    SCOPED_BUF(said, BACKUP_MANIFEST_BYTES_MAX);
    SCOPED_BUF(received, BACKUP_MANIFEST_BYTES_MAX);
    SCOPED_BUF(quiet, 8192);
    SCOPED(backup_set_fini) struct backup_set sent = {0};
    TRY(read_manifest(x, r, &said));
    if (backup_set_parse(STREAM, buf_slice(&said), &sent, &quiet) == OK && sent.n == x->set->n) {
        x->set->unsure = sent.unsure;
        x->set->lacks = sent.lacks;
        sent.lacks = (struct buf){.base = NULL};
        for (size_t i = 0; i < sent.n; i++) {
            x->set->files[i].left_out = sent.files[i].left_out;
        }
    }
    TRY(backup_set_print(x->set, &received));
    if (!slice_eq(buf_slice(&said), buf_slice(&received))) {
        return backup_receive_explain(x, ERR_HERE(ERR_CORRUPT),
                                      "the manifest at its end does not match the files that were received");
    }
    return OK;
}

/* Receives a file, or the manifest: then *out_last is true. */
static enum err take_next(struct receiving *x, bool *out_last)
{
    struct backup_reader *r;
    buf_reset(&x->head);
    enum err e = backup_reader_open(STREAM, receive_tee, x, &r, x->why);
    if (e == ERR_NOTFOUND) {
        return backup_receive_explain(x, ERR_HERE(ERR_CORRUPT), "it ended without its manifest: it is not complete");
    }
    TRY(e);
    *out_last = backup_reader_head(r)->kind == BACKUP_MANIFEST;
    if (*out_last) {
        e = take_manifest(x, r);
    } else {
        e = take_file(x, r);
    }
    backup_reader_free(r);
    return e;
}

static enum err receive_all(struct receiving *x)
{
    bool last = false;
    while (!last) {
        TRY(take_next(x, &last));
    }
    return backup_dir_save(x->dir, x->set, x->why);
}

enum err backup_receive(const char *dir, backup_read_fn read, void *ctx, struct backup_set *out, struct buf *why)
{
    struct receiving x = {.read = read, .ctx = ctx, .dir = dir, .set = out, .why = why, .fd = -1};
    backup_set_init(out);
    buf_init(&x.head, BACKUP_MANIFEST_BYTES_MAX);
    enum err e = receive_all(&x);
    if (x.fd >= 0) {
        (void)close(x.fd); /* an incomplete file, which no manifest names */
    }
    buf_fini(&x.head);
    if (e != OK) {
        backup_set_fini(out);
    }
    return e;
}
