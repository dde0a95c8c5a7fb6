#include "deploy/admin/readers/maildir/maildir_reader.h"

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/format/pattern.h"
#include "deploy/admin/readers/maildir/reading.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"

#define PATH_ARENA_BYTES ((size_t)16 * 1024)
#define SAMPLE_ADDRESS "a-local-part-of-some-length@a-domain-of-some-length.example"

static enum err naming_of_source(const Pb__Source *source, struct disk_naming *out, struct buf *why)
{
    out->fs = source->layout == PB__SOURCE__LAYOUT__FS;
    const char *separator = source->separator[0] == '\0' ? "." : source->separator;
    return namespace_parse(source->prefix, separator, &out->ns, why);
}

/* --- the reader --- */

static enum err read_maildir_account(struct mail_reader *reader, struct arena *arena, struct reader_account *out,
                                     struct buf *why)
{
    struct reading *r = (struct reading *)reader;
    struct reader_account account = {.prefix = namespace_prefix(r->naming.ns),
                                     .separator = namespace_separator(r->naming.ns)[0]};
    TRY(maildir_read_folders(r, arena, &account, why));
    TRY(maildir_read_scripts(r, arena, &account));
    *out = account;
    return OK;
}

static void close_maildir(struct mail_reader *reader)
{
    tree_close(&((struct reading *)reader)->root);
    mem_free(reader);
}

static const struct reader_ops maildir_ops = {
    .account = read_maildir_account,
    .list = maildir_read_list,
    .bodies = maildir_read_bodies,
    .close = close_maildir,
};

enum err maildir_reader_open(const Pb__Source *source, const struct reader_options *options, struct mail_reader **out,
                             struct buf *why)
{
    if (source->maildir[0] == '\0') {
        return EXPLAIN(
            why, ERR_INVAL,
            "the source has no --maildir, so the old server's files cannot be read (see `pillarbox ctl source add`)");
    }
    struct reading r = {.base = {&maildir_ops}, .source = source, .options = *options};
    SCOPED_ARENA(arena, PATH_ARENA_BYTES);
    struct pattern_path path;
    TRY(naming_of_source(source, &r.naming, why));
    TRY(pattern_path(source->maildir, options->address, &arena, &path, why));
    const enum err e = tree_open_path(path.text, path.operator_bytes, &r.root, why);
    if (e == ERR_NOTFOUND) {
        return EXPLAIN(why, e,
                       "; if the path is right and the user never had mail, let Dovecot create the Maildir with "
                       "`doveadm mailbox status -u USER messages INBOX`");
    }
    TRY(e);
    struct reading *kept = mem_dup(&r, sizeof(r));
    if (kept == NULL) {
        tree_close(&r.root);
        return EXPLAIN(why, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    *out = &kept->base;
    return OK;
}

enum err maildir_scripts_read(const Pb__Source *source, const struct reader_options *options, struct arena *arena,
                              struct reader_account *io)
{
    struct reading r = {.source = source, .options = *options};
    return maildir_read_scripts(&r, arena, io);
}

/* --- the options of a source --- */

static enum err blame_option(const char *option, enum err e, const struct buf *reason, struct buf *why)
{
    if (e == OK) {
        return OK;
    }
    const struct slice text = reason->len > 0 ? buf_slice(reason) : slice_str("it is too long");
    return EXPLAIN(why, ERR_INVAL, "%s: %.*s", option, (int)text.n, (const char *)text.p);
}

static enum err check_path_pattern(const char *pattern, struct buf *why)
{
    if (pattern[0] == '~' || slice_istarts_with(slice_str(pattern), "maildir:")) {
        return EXPLAIN(why, ERR_INVAL, "the value must be a plain path without \"~\" or \"maildir:\", such as %s",
                       "/var/vmail/%d/%n/Maildir");
    }
    SCOPED_ARENA(arena, PATH_ARENA_BYTES);
    struct pattern_path path;
    return pattern_path(pattern, SAMPLE_ADDRESS, &arena, &path, why);
}

static enum err check_uidl_format(const char *format, struct buf *why)
{
    if (format[0] == '\0') {
        return OK;
    }
    const struct pattern_message one = {1, 1, slice_str("1.a"), slice_str("1.a")};
    const struct pattern_message other = {2, 1, slice_str("2.b"), slice_str("2.b")};
    SCOPED_BUF(first, FINDINGS_BYTES_MAX);
    SCOPED_BUF(second, FINDINGS_BYTES_MAX);
    TRY(pattern_uidl(format, &one, &first, why));
    TRY(pattern_uidl(format, &other, &second, why));
    const struct slice uidl = buf_slice(&first);
    if (slice_eq(uidl, buf_slice(&second))) {
        return EXPLAIN(
            why, ERR_INVAL,
            "the UIDL format needs %%u, %%f or %%g, because otherwise all messages would have the same UIDL");
    }
    for (size_t i = 0; i < uidl.n; i++) {
        if (uidl.p[i] <= ' ' || uidl.p[i] > '~') {
            return EXPLAIN(why, ERR_INVAL, "a UIDL must contain only printable ASCII characters, and no spaces");
        }
    }
    return OK;
}

enum err maildir_source_check(const Pb__Source *source, struct buf *why)
{
    SCOPED_BUF(reason, FINDINGS_BYTES_MAX);
    TRY(blame_option("--maildir", check_path_pattern(source->maildir, &reason), &reason, why));
    TRY(blame_option("--scripts", check_path_pattern(source->scripts, &reason), &reason, why));
    TRY(blame_option("--active-script", check_path_pattern(source->active_script, &reason), &reason, why));
    TRY(blame_option("--uidl-format", check_uidl_format(source->uidl_format, &reason), &reason, why));
    struct disk_naming naming;
    return naming_of_source(source, &naming, why);
}

bool maildir_path_is_shared(const char *pattern)
{
    SCOPED_ARENA(arena, PATH_ARENA_BYTES);
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    struct pattern_path path;
    return pattern[0] != '\0' && pattern_path(pattern, SAMPLE_ADDRESS, &arena, &path, &ignored) == OK && !path.personal;
}
