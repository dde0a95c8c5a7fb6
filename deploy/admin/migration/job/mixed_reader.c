#include "deploy/admin/migration/job/mixed_reader.h"

#include "deploy/admin/readers/lists.h"
#include "deploy/admin/readers/maildir/maildir_reader.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 4096

struct mixed_reader {
    struct mail_reader base;
    struct mail_reader *server;
    const Pb__Source *given;
    Pb__Source source; /* without scripts, and with the server's namespace, which translates the files' names */
    char separator[2];
    struct reader_options options;
    uint32_t uidvalidity; /* of the folder that was listed last */

    bool files_tried; /* they are opened when the first body is wanted */
    struct mail_reader *files;
    struct reader_account of_files;
    struct arena arena;
};

static struct mixed_reader *mixed_of(struct mail_reader *r)
{
    return (struct mixed_reader *)(void *)r;
}

/* --- what the server answers --- */

static enum err mixed_account(struct mail_reader *base, struct arena *arena, struct reader_account *out,
                              struct buf *why)
{
    struct mixed_reader *r = mixed_of(base);
    TRY(r->server->ops->account(r->server, arena, out, why));
    r->separator[0] = out->separator;
    r->source.separator = r->separator;
    r->source.prefix = (char *)(uintptr_t)out->prefix;
    if (out->has_scripts) {
        return OK;
    }
    return maildir_scripts_read(r->given, &r->options, arena, out);
}

static enum err mixed_list(struct mail_reader *base, const struct reader_folder *folder, struct arena *arena,
                           struct reader_list *out, struct buf *why)
{
    struct mixed_reader *r = mixed_of(base);
    TRY(r->server->ops->list(r->server, folder, arena, out, why));
    r->uidvalidity = out->uidvalidity;
    return OK;
}

static enum err mixed_pop3(struct mail_reader *base, struct reader_list *inbox, struct arena *arena, struct buf *why)
{
    struct mail_reader *server = mixed_of(base)->server;
    if (server->ops->pop3 == NULL) {
        return OK;
    }
    return server->ops->pop3(server, inbox, arena, why);
}

static enum err mixed_rights(struct mail_reader *base, const struct reader_folder *folder, struct arena *arena,
                             struct reader_right **out_rights, size_t *out_n, struct buf *why)
{
    struct mail_reader *server = mixed_of(base)->server;
    if (server->ops->rights == NULL) {
        return ERR_UNSUPPORTED;
    }
    return server->ops->rights(server, folder, arena, out_rights, out_n, why);
}

static enum err mixed_measure(struct mail_reader *base, struct reader_measure *io, size_t n, struct buf *why)
{
    struct mail_reader *server = mixed_of(base)->server;
    return server->ops->measure(server, io, n, why);
}

/* --- the files --- */

/* What the files lack, the server supplies. */
static void finding_ignore(void *user, enum reader_finding finding, const char *text)
{
    (void)user;
    (void)finding;
    (void)text;
}

static enum err files_open(const struct mixed_reader *r, const Pb__Source *source, struct arena *arena,
                           struct mail_reader **out_files, struct reader_account *out, struct buf *why)
{
    struct reader_options options = r->options;
    options.report = finding_ignore;
    options.take_unrecorded = false;
    TRY(maildir_reader_open(source, &options, out_files, why));
    TRY((*out_files)->ops->account(*out_files, arena, out, why));
    lists_account_sort(out);
    return OK;
}

enum err mixed_reader_folders(struct mail_reader *base, Pb__Source__Layout layout, struct arena *arena,
                              struct reader_account *out, struct buf *why)
{
    Pb__Source source = mixed_of(base)->source;
    SCOPED(mail_reader_close) struct mail_reader *files = NULL;
    source.layout = layout;
    return files_open(mixed_of(base), &source, arena, &files, out, why);
}

static const struct reader_folder *files_folder_find(struct mixed_reader *r, const char *name)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (!r->files_tried && files_open(r, &r->source, &r->arena, &r->files, &r->of_files, &why) != OK) {
        r->of_files.n_folders = 0;
        if (buf_printf(&why, "; the message bodies are read by IMAP instead%c", '\0') == OK) {
            r->options.report(r->options.user, READER_NOTE, (const char *)buf_slice(&why).p);
        }
    }
    r->files_tried = true;
    return lists_mailbox_find(&r->of_files, name);
}

struct mixed_bodies {
    const struct reader_message **wanted; /* those that have been given are NULL */
    size_t n;
    struct reader_list files;
    size_t *index_of; /* in `wanted`, for each of the files */
    reader_body_fn fn;
    void *user;
    enum err refused; /* by fn */
};

static enum err file_body_give(void *user, const struct reader_body *file)
{
    struct mixed_bodies *b = user;
    const size_t i = b->index_of[file->message - b->files.messages];
    const struct reader_body body = {.message = b->wanted[i], .octets = file->octets};
    /* A server gives another byte in the place of a NUL. */
    if (file->err != OK || file->octets.n != body.message->size || slice_find(file->octets, '\0') < file->octets.n) {
        return OK;
    }
    b->wanted[i] = NULL;
    b->refused = b->fn(b->user, &body);
    return b->refused;
}

static enum err file_bodies_give(struct mixed_reader *r, const struct reader_folder *folder, struct mixed_bodies *b,
                                 struct arena *arena)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    size_t n = 0;
    TRY(r->files->ops->list(r->files, folder, arena, &b->files, &why));
    const struct reader_message **found = arena_calloc(arena, b->n + 1, sizeof(void *));
    b->index_of = arena_calloc(arena, b->files.n + 1, sizeof(*b->index_of));
    if (found == NULL || b->index_of == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < b->n && b->files.uidvalidity == r->uidvalidity; i++) {
        const struct reader_message *file = lists_message_find(&b->files, b->wanted[i]->uid);
        if (file != NULL && lists_same_message(file, b->wanted[i])) {
            b->index_of[file - b->files.messages] = i;
            found[n++] = file;
        }
    }
    return r->files->ops->bodies(r->files, folder, found, n, file_body_give, b, &why);
}

static enum err mixed_bodies(struct mail_reader *base, const struct reader_folder *folder,
                             const struct reader_message *const *wanted, size_t n, reader_body_fn fn, void *user,
                             struct buf *why)
{
    struct mixed_reader *r = mixed_of(base);
    const struct reader_folder *on_disk = NULL;
    size_t left = 0;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (n > 1) { /* one body is not worth the list of a directory */
        on_disk = files_folder_find(r, folder->name);
    }
    if (on_disk == NULL) {
        return r->server->ops->bodies(r->server, folder, wanted, n, fn, user, why);
    }
    struct mixed_bodies b = {.wanted = arena_dup(&arena, wanted, n * sizeof(void *)), .n = n, .fn = fn, .user = user};
    if (b.wanted == NULL) {
        return EXPLAIN(why, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    if (file_bodies_give(r, on_disk, &b, &arena) != OK) {
        TRY(b.refused);
    }
    for (size_t i = 0; i < n; i++) {
        if (b.wanted[i] != NULL) {
            b.wanted[left++] = b.wanted[i];
        }
    }
    if (left == 0) {
        return OK;
    }
    return r->server->ops->bodies(r->server, folder, b.wanted, left, fn, user, why);
}

/* --- opening --- */

static void mixed_close(struct mail_reader *base)
{
    struct mixed_reader *r = mixed_of(base);
    mail_reader_close(&r->files);
    mail_reader_close(&r->server);
    arena_fini(&r->arena);
    mem_free(r);
}

enum err mixed_reader_wrap(const Pb__Source *source, const struct reader_options *options,
                           struct mail_reader **io_reader)
{
    static const struct reader_ops ops = {mixed_account, mixed_list,  mixed_pop3,   mixed_bodies,
                                          mixed_rights,  mixed_close, mixed_measure};
    struct mixed_reader *r = mem_alloc(sizeof(*r));
    TRY_ALLOC(r);
    *r = (struct mixed_reader){
        .base = {&ops}, .server = *io_reader, .given = source, .source = *source, .options = *options};
    r->source.scripts = r->source.active_script = (char *)(uintptr_t) "";
    arena_init(&r->arena, SIZE_MAX / 2);
    *io_reader = &r->base;
    return OK;
}
