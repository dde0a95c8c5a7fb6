#include "deploy/admin/readers/maildir/files/file_list.h"
#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/format/octets.h"
#include "deploy/admin/readers/maildir/reading.h"
#include "proto/base/explain.h"
#include "proto/mail/flags.h"

#define UNSEEN_ROUNDS 3 /* a file that so many rounds in a row have not seen is gone */

struct body_run {
    struct file_list *scan;
    struct file_dirs dirs;
    struct buf file;
    struct octets octets;
    struct buf reason;
    reader_body_fn fn;
    void *user;
};

static void body_run_fini(struct body_run *b)
{
    file_dirs_close(&b->dirs);
    buf_fini(&b->file);
    octets_fini(&b->octets);
    buf_fini(&b->reason);
}

static enum err load_body(struct body_run *b, const struct listed_file *f, struct slice *out)
{
    const struct tree_dir *dir = f->in_new ? &b->dirs.fresh : &b->dirs.cur;
    buf_reset(&b->reason);
    if (dir->fd < 0) {
        return ERR_NOTFOUND;
    }
    TRY(tree_read(dir, f->name, &b->file, &b->reason));
    SCOPED_BUF(damage, FINDINGS_BYTES_MAX);
    const enum err e = octets_decode(&b->octets, buf_slice(&b->file), out, &damage);
    if (e != OK) {
        return EXPLAIN(&b->reason, e, "%s/%s: %.*s", dir->path, f->name, (int)damage.len,
                       (const char *)buf_slice(&damage).p);
    }
    return OK;
}

/* A file that is not where it was is answered only when it is sure to be gone, or in the last round. */
static enum err try_body(struct body_run *b, const struct reader_message *m, bool last_round, bool *out_answered)
{
    const struct listed_file *f = m->own;
    struct reader_body body = {.message = m};
    body.err = load_body(b, f, &body.octets);
    if (body.err == ERR_NOTFOUND && b->scan->round - f->round >= UNSEEN_ROUNDS) {
        body.err = ERR_EXPUNGED;
    }
    *out_answered = body.err != ERR_NOTFOUND || last_round;
    if (!*out_answered) {
        return OK;
    }
    if (body.err != OK) {
        const bool has_reason = b->reason.len > 0 && buf_append_u8(&b->reason, '\0') == OK;
        body.why = has_reason ? (const char *)buf_slice(&b->reason).p : f->name;
    }
    return b->fn(b->user, &body);
}

/* Keeps those that are still open at the front of the array. */
static enum err try_bodies(struct body_run *b, const struct reader_message **open, size_t *io_n, bool last_round)
{
    size_t kept = 0;
    for (size_t i = 0; i < *io_n; i++) {
        bool answered;
        TRY(try_body(b, open[i], last_round, &answered));
        if (!answered) {
            open[kept++] = open[i];
        }
    }
    *io_n = kept;
    return OK;
}

enum err maildir_read_bodies(struct mail_reader *reader, const struct reader_folder *folder,
                             const struct reader_message *const *wanted, size_t n, reader_body_fn fn, void *user,
                             struct buf *why)
{
    if (n == 0) {
        return OK;
    }
    const struct reading *r = (struct reading *)reader;
    SCOPED(body_run_fini)
    struct body_run b = {.scan = r->listed, .dirs = {.cur.fd = -1, .fresh.fd = -1}, .fn = fn, .user = user};
    buf_init(&b.file, STAGE_BODY_BYTES_MAX);
    octets_init(&b.octets, STAGE_BODY_BYTES_MAX);
    buf_init(&b.reason, FINDINGS_BYTES_MAX);
    SCOPED_DIR(dir);
    TRY(tree_open(&r->root, folder->own, &dir, why));
    TRY(file_dirs_open(&dir, &b.dirs, why));
    SCOPED_BUF(open, SIZE_MAX / 2);
    TRY(buf_append(&open, wanted, n * sizeof(const struct reader_message *)));
    for (unsigned round = 1;; round++) {
        TRY(try_bodies(&b, (void *)open.base, &n, round == FILE_LIST_ROUNDS_MAX));
        if (n == 0) {
            return OK;
        }
        TRY(file_list_refresh(b.scan, &b.dirs, why));
    }
}
