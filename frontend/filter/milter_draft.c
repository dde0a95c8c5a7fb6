#include "frontend/filter/milter_draft.h"

#include "proto/base/explain.h"
#include "proto/base/minmax.h"

void milter_draft_init(struct milter_draft *d, struct spooled_message *original)
{
    *d = (struct milter_draft){.original = original};
    spooled_init(&d->copy, original->body.place);
    d->copy.state = original->state;
}

void milter_draft_fini(struct milter_draft *d)
{
    spooled_fini(&d->copy);
}

static enum err change_field(struct milter_draft *d, const struct milter_packet *p)
{
    uint32_t nth = u32_max(p->index, 1);
    if (d->field_changes == MILTER_FIELD_CHANGES_MAX) {
        return ERR_LIMIT;
    }
    if (d->field_changes++ == 0) {
        TRY(buf_append_slice(&d->copy.header, buf_slice(&d->original->header)));
    }
    if (p->reply == MILTER_FIELD_INSERT) {
        return spooled_field_insert(&d->copy, p->index, p->name, p->text);
    }
    if (p->text.n > 0) {
        return spooled_field_replace(&d->copy, p->name, nth, p->text);
    }
    spooled_field_remove(&d->copy, p->name, nth);
    return OK;
}

/* Lines should end in CRLF, but some milters send LF alone. */
static enum err append_lines(struct milter_draft *d, struct slice bytes)
{
    while (bytes.n > 0) {
        struct slice run = slice_sub(bytes, 0, slice_find(bytes, '\n'));
        TRY(spool_write(&d->copy.body, run));
        if (run.n > 0) {
            d->after_cr = run.p[run.n - 1] == '\r';
        }
        if (run.n < bytes.n) {
            TRY(spool_write(&d->copy.body, slice_str(d->after_cr ? "\n" : "\r\n")));
            d->after_cr = false;
        }
        bytes = slice_sub(bytes, run.n + 1, bytes.n);
    }
    return OK;
}

/* The body of a message that was cut begins in the middle of its text. */
static enum err change_body(struct milter_draft *d, struct slice bytes)
{
    d->replaces_body = true;
    if (d->original->state == SPOOLED_CUT ||
        spool_bytes(&d->copy.body) > spool_bytes(&d->original->body) + MILTER_BODY_GROWTH_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return append_lines(d, bytes);
}

void milter_draft_change(struct milter_draft *d, const struct milter_packet *p)
{
    if (d->failure != OK) {
        return;
    }
    if (p->reply == MILTER_ENVELOPE) {
        d->wrong = "the sender or the recipients";
        d->failure = ERR_UNSUPPORTED;
    } else if (p->reply == MILTER_BODY) {
        d->wrong = "the body";
        d->failure = change_body(d, p->text);
    } else {
        d->wrong = "the header";
        d->failure = change_field(d, p);
    }
}

enum err milter_draft_commit(struct milter_draft *d, struct buf *why)
{
    const struct spooled_message before = *d->original;
    if (d->failure != OK) {
        return EXPLAIN(why, d->failure, "the milter's change of %s cannot be applied", d->wrong);
    }
    if (d->field_changes > 0) {
        d->original->header = d->copy.header;
        d->copy.header = before.header;
    }
    if (d->replaces_body) {
        d->original->state = SPOOLED_BODY;
        d->original->body = d->copy.body;
        d->copy.body = before.body;
    }
    return OK;
}
