/* An account's Remote, and the rows that its import has left. */
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/imported.h"
#include "storage/mailbox/imported_file.h"
#include "storage/mailbox/pop3_entry.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/size_estimate.h"

struct check_remote {
    struct check_account *a;
    Pb__Remote *remote; /* NULL: the account has none */
};

static enum err imported_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    const struct check_remote *c = ctx;
    struct imported_folder f;
    struct name_path path;
    bool readable = false;
    SCOPED_BUF(row, IMPORTED_ROW_BYTES_MAX);
    (void)value;
    if (rest.n == IMPORTED_KEY_BYTES) {
        const struct imported_id id = {get_be32(rest.p), get_be32(rest.p + 4)};
        TRY(check_found(imported_get(&c->a->run->store, c->a->id, id, &row, &f), &readable));
    }
    if (!readable || name_split(f.name, &path) != OK || f.mark == 0) {
        check_problem_row(c->a->run, prefix, rest, "an imported folder cannot be read");
    } else if (c->remote == NULL || f.id.mailbox == 0 || f.id.mailbox >= c->a->row.next_mailbox) {
        check_problem_row(c->a->run, prefix, rest, "a folder is recorded as imported, but no import created it");
    }
    return OK;
}

static enum err imported_file_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    const struct check_remote *c = ctx;
    if (rest.n != IMPORT_FILE_KEY_BYTES || value.n != IMPORTED_FILE_VALUE_BYTES) {
        check_problem_row(c->a->run, prefix, rest, "the record of an imported file cannot be read");
    } else if (c->remote == NULL) {
        check_problem_row(c->a->run, prefix, rest, "a file is recorded as imported, but the account has no import");
    }
    return OK;
}

/* The key is that of a message. */
static enum err imported_message_require(const struct check_remote *c, const struct key *prefix, struct slice rest,
                                         const char *problem)
{
    const struct store *s = &c->a->run->store;
    struct mailbox_row mailbox;
    struct message_row message;
    bool found;
    TRY(check_found(mailbox_get(s, c->a->id, get_be32(rest.p), &mailbox), &found));
    if (found && mailbox.imported != 0) {
        TRY(check_found(message_get(s, c->a->id, get_be32(rest.p), get_be32(rest.p + 4), &message), &found));
    }
    if (!found || mailbox.imported == 0) {
        check_problem_row(c->a->run, prefix, rest, problem);
    }
    return OK;
}

static enum err pop3_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    const struct check_remote *c = ctx;
    struct pop3_entry entry;
    if (rest.n != 8 || pop3_entry_decode(value, &entry) != OK) {
        check_problem_row(c->a->run, prefix, rest, "the imported POP3 UIDL or position of a message cannot be read");
        return OK;
    }
    return imported_message_require(c, prefix, rest,
                                    "an imported POP3 UIDL or position belongs to no imported message");
}

static enum err estimate_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    const struct check_remote *c = ctx;
    if (rest.n != 8 || value.n != SIZE_ESTIMATE_BYTES) {
        check_problem_row(c->a->run, prefix, rest, "the size estimate of an imported message cannot be read");
        return OK;
    }
    return imported_message_require(c, prefix, rest, "a size estimate belongs to no imported message");
}

/* check_mailboxes reports a row that cannot be read. */
static enum err imported_mailbox_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    const struct check_remote *c = ctx;
    struct mailbox_row mailbox;
    struct imported_folder f;
    bool found = false;
    SCOPED_BUF(row, IMPORTED_ROW_BYTES_MAX);
    (void)value;
    if (rest.n == 4) {
        TRY(check_found(mailbox_get_live(&c->a->run->store, c->a->id, get_be32(rest.p), &mailbox), &found));
    }
    if (!found || mailbox.imported == 0) {
        return OK;
    }
    if (remote_has_copy(c->remote, &mailbox)) {
        const struct imported_id id = {mailbox.uidvalidity, get_be32(rest.p)};
        TRY(check_found(imported_get(&c->a->run->store, c->a->id, id, &row, &f), &found));
    }
    if (!found || c->remote == NULL || mailbox.imported > c->remote->period) {
        check_problem_row(c->a->run, prefix, rest,
                          "a mailbox is marked as imported, but the account has no matching import record");
    }
    return OK;
}

enum err check_remote(struct check_account *a)
{
    static const struct {
        enum account_table table;
        enum err (*row)(void *ctx, const struct key *prefix, struct slice rest, struct slice value);
    } walks[] = {{ACCOUNT_IMPORTED, imported_row},
                 {ACCOUNT_IMPORTED_FILES, imported_file_row},
                 {ACCOUNT_POP3, pop3_row},
                 {ACCOUNT_ESTIMATES, estimate_row},
                 {ACCOUNT_MAILBOXES, imported_mailbox_row}};
    struct check_remote c = {.a = a};
    struct key k;
    bool readable;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(check_found(remote_get(&a->run->store, a->id, 0, &arena, &c.remote), &readable));
    if (!readable || (c.remote != NULL && c.remote->remote && (c.remote->source[0] == '\0' || c.remote->period == 0))) {
        key_account(&k, &a->run->store, a->id, ACCOUNT_REMOTE);
        check_problem(a->run, &k,
                      "an account's migration state (its old server, and whether it is frozen) cannot be read");
        return OK;
    }
    for (size_t i = 0; i < sizeof(walks) / sizeof(walks[0]); i++) {
        key_account(&k, &a->run->store, a->id, walks[i].table);
        TRY(check_walk(a->run, &k, &c, walks[i].row));
    }
    return OK;
}
