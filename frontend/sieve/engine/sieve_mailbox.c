#include "frontend/sieve/engine/sieve_mailbox.h"

#include "frontend/sieve/engine/sieve_flags.h"
#include "proto/message/utf8.h"

#define MAILBOX_NAME_BYTES_MAX 4095

/* RFC 9042, 4.2, forbids :mailboxid together with :specialuse. */
const struct sieve_tag sieve_tags_copy[] = {
    {.name = "create", .extension = SIEVE_EXT_MAILBOX},
    {.name = "flags", .type = SIEVE_STRINGS, .extension = SIEVE_EXT_IMAP4FLAGS},
    {.name = "specialuse",
     .type = SIEVE_STRING,
     .extension = SIEVE_EXT_SPECIAL_USE,
     .group = "way to find the mailbox"},
    {.name = "mailboxid", .type = SIEVE_STRING, .extension = SIEVE_EXT_MAILBOXID, .group = "way to find the mailbox"},
    {.name = NULL},
};

/* NULL: the name is fine. */
static const char *mailbox_name_fault(struct slice name)
{
    enum utf8_stop stop;
    if (name.n == 0) {
        return "is empty";
    }
    if (name.n > MAILBOX_NAME_BYTES_MAX) {
        return "is too long";
    }
    if (utf8_valid_bytes(name, &stop) != name.n) {
        return "is not UTF-8";
    }
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] < ' ' || name.p[i] == 0x7f) {
            return "has a control character";
        }
    }
    return NULL;
}

enum err sieve_mailbox_names_check(struct sieve_call *call, const struct sieve_argument *names)
{
    for (uint32_t i = 0; i < names->n_strings; i++) {
        TRY(sieve_charge(call, names->strings[i].n));
        const char *fault = mailbox_name_fault(names->strings[i]);
        if (fault != NULL && sieve_is_constant(names, i)) {
            return sieve_fail_at(call, names, i, "the mailbox name \"%.*s\" %s", SIEVE_SHOWN(names->strings[i]), fault);
        }
    }
    return OK;
}

/* use-attr = "\" atom (RFC 6154, 6) */
enum err sieve_special_uses_check(struct sieve_call *call, const struct sieve_argument *uses)
{
    for (uint32_t i = 0; i < uses->n_strings; i++) {
        struct slice use = uses->strings[i];
        if (sieve_is_constant(uses, i) && !(slice_istarts_with(use, "\\") && sieve_is_atom(slice_sub(use, 1, use.n)))) {
            return sieve_fail_at(call, uses, i, "\"%.*s\" is not a special-use attribute; write one as \"\\\\Junk\"",
                                 SIEVE_SHOWN(use));
        }
    }
    return OK;
}

/* The stored name of the mailbox that the script means. It lasts as long as the call. ERR_NOTFOUND: none can have it.
 */
static enum err stored_name_of(struct sieve_call *call, struct slice text, struct slice *out)
{
    const struct sieve_host *host = call->eval->host;
    if (mailbox_name_fault(text) != NULL) {
        return ERR_NOTFOUND;
    }
    const char *name = arena_slice_str(call->scratch, text);
    if (name != NULL) {
        name = host->stored_name(host->user, name, call->scratch);
    }
    TRY_ALLOC(name);
    *out = slice_str(name);
    return OK;
}

static enum err ask_for_mailbox(struct sieve_call *call, enum sieve_mailbox_by by, struct slice text,
                                struct sieve_mailbox *out)
{
    const struct sieve_host *host = call->eval->host;
    if (by == SIEVE_BY_NAME) {
        TRY(stored_name_of(call, text, &text));
    } else if (mailbox_name_fault(text) != NULL) {
        return ERR_NOTFOUND;
    }
    return host->mailbox(host->user, by, text, out);
}

enum err sieve_mailbox_find(struct sieve_call *call, enum sieve_mailbox_by by, struct slice text,
                            struct sieve_mailbox *out)
{
    enum err err = ask_for_mailbox(call, by, text, out);
    if (err != ERR_NOTFOUND) {
        return err;
    }
    sieve_trace(call, "no mailbox is found by \"%.*s\"", SIEVE_SHOWN(text));
    *out = (struct sieve_mailbox){.name = NULL, .special_use = ""};
    return OK;
}

enum err sieve_mailboxes_exist(struct sieve_call *call, enum sieve_mailbox_by by, const struct sieve_argument *texts,
                               bool *out_result)
{
    struct sieve_mailbox mailbox = {.name = ""};
    for (uint32_t i = 0; mailbox.name != NULL && i < texts->n_strings; i++) {
        TRY(sieve_mailbox_find(call, by, texts->strings[i], &mailbox));
    }
    *out_result = mailbox.name != NULL;
    return OK;
}

/* --- copies --- */

enum err sieve_copy_check(struct sieve_call *call, const struct sieve_argument *mailbox)
{
    const struct sieve_argument *use = sieve_tag(call, "specialuse");
    if (use != NULL) {
        TRY(sieve_special_uses_check(call, use));
    }
    return sieve_mailbox_names_check(call, mailbox);
}

static enum err copy_by_name(struct sieve_call *call, const struct sieve_argument *mailbox, struct sieve_copy *copy)
{
    const struct sieve_argument *use = sieve_tag(call, "specialuse");
    if (mailbox->n_strings == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    copy->create = sieve_has_tag(call, "create");
    copy->wants_junk = use != NULL && slice_ieq_str(use->text, "\\Junk");
    if (use != NULL && copy->create) {
        TRY(sieve_text_keep(call, use->text, &copy->special_use));
    }
    if (slice_ieq_str(mailbox->text, "INBOX")) {
        copy->mailbox = "INBOX";
        return OK;
    }
    TRY(sieve_text_keep(call, mailbox->text, &copy->written));
    copy->mailbox = call->eval->host->stored_name(call->eval->host->user, copy->written, call->eval->arena);
    TRY_ALLOC(copy->mailbox);
    return OK;
}

enum err sieve_copy_read(struct sieve_call *call, const struct sieve_argument *mailbox, struct sieve_copy *out)
{
    const struct sieve_argument *id = sieve_tag(call, "mailboxid");
    const struct sieve_argument *use = sieve_tag(call, "specialuse");
    struct sieve_mailbox found = {.name = NULL};
    TRY(sieve_copy_check(call, mailbox));
    if (id != NULL) {
        TRY(sieve_mailbox_find(call, SIEVE_BY_ID, id->text, &found));
    } else if (use != NULL) {
        TRY(sieve_mailbox_find(call, SIEVE_BY_SPECIAL_USE, use->text, &found));
    }
    struct sieve_copy copy = {.mailbox = found.name, .special_use = ""};
    if (found.name == NULL) {
        TRY(copy_by_name(call, mailbox, &copy));
    }
    TRY(sieve_flags_of_tag(call, &copy.flags));
    *out = copy;
    return OK;
}

/* --- metadata --- */

static enum err metadata_find(struct sieve_call *call, const struct sieve_argument *mailbox, struct slice entry,
                              struct slice *out_value)
{
    const struct sieve_host *host = call->eval->host;
    if (mailbox == NULL) {
        return host->metadata(host->user, slice_str(""), entry, out_value);
    }
    struct slice name;
    TRY(stored_name_of(call, mailbox->text, &name));
    return host->metadata(host->user, name, entry, out_value);
}

enum err sieve_metadata_match(struct sieve_call *call, const struct sieve_argument *mailbox, struct slice entry,
                              const struct sieve_argument *keys, bool *out_result)
{
    struct slice value;
    enum err err = metadata_find(call, mailbox, entry, &value);
    if (err == ERR_NOTFOUND) {
        sieve_trace(call, "there is no entry \"%.*s\"", SIEVE_SHOWN(entry));
        return OK;
    }
    TRY(err);
    return sieve_compare_one(call, value, keys, out_result);
}

enum err sieve_metadata_exist(struct sieve_call *call, const struct sieve_argument *mailbox,
                              const struct sieve_argument *entries, bool *out_result)
{
    for (uint32_t i = 0; i < entries->n_strings; i++) {
        struct slice value;
        enum err err = metadata_find(call, mailbox, entries->strings[i], &value);
        if (err == ERR_NOTFOUND) {
            return OK;
        }
        TRY(err);
    }
    *out_result = true;
    return OK;
}
