#include "frontend/imap/append/imap_url_read.h"

#include "frontend/backend/share_spelling.h"
#include "frontend/imap/append/imap_url.h"
#include "frontend/net/fiber.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

/* Bytes of a header block between two yields: each line may be compared with a thousand names. */
#define PICK_STEP_BYTES ((size_t)4 * 1024)

struct reading {
    struct imap_url url;
    struct imap_view view; /* only its owner and its mailbox are set */
    struct imap_fetch_run run;
    struct msg_range range;
    struct msg_pick pick;
    struct msg_range picked_left; /* what the partial takes of the fields that are still to be picked */
    imap_chunk_fn fn;
    void *user;
    enum err refused; /* by fn */
};

static enum err find_mailbox(struct imap_session *s, struct reading *r, struct arena *arena)
{
    struct imap_location at;
    Pb__MailboxInfo *info;
    if (r->url.mailbox == NULL) {
        if (s->view == NULL) {
            return ERR_NOTFOUND;
        }
        r->view.owner = s->view->owner;
        r->view.mailbox = s->view->mailbox;
        return OK;
    }
    char *name = arena_strdup(arena, r->url.mailbox);
    TRY_ALLOC(name);
    namespace_exchange(s->account.names, name);
    share_spelling_unescape(imap_escaped_prefix(s), name);
    TRY(imap_locate(s, name, arena, &at));
    TRY(imap_mailbox_info(s, &at, RIGHT_READ, arena, &info));
    if (r->url.uidvalidity != 0 && r->url.uidvalidity != info->uidvalidity) {
        return ERR_STALE;
    }
    r->view.owner = imap_is_shared(s, at.account) ? at.account : NULL;
    r->view.mailbox.v = info->mailbox;
    return OK;
}

static enum err find_url_in_record(void *ctx, const struct msg_record *record)
{
    struct reading *r = ctx;
    return imap_section_find(r->url.section, record, &r->range);
}

static enum err find_range(struct reading *r, struct arena *arena)
{
    struct imap_row row;
    struct msg_record record;
    SCOPED_REPLY(reply);
    TRY(imap_body_read_record(&r->run, r->url.uid, arena, &reply, &row));
    TRY(msg_record_decode(row.record, &record));
    if (r->url.section->n_part == 0) {
        return find_url_in_record(r, &record);
    }
    return imap_body_use_parts(&r->run, r->url.uid, &record, find_url_in_record, r);
}

static enum err read_url_range(struct reading *r, struct msg_range range, imap_chunk_fn fn)
{
    for (enum imap_read how = IMAP_READ_FIRST; range.length > 0; how = IMAP_READ_NEXT) {
        TRY(imap_body_read_chunk(&r->run, r->url.uid, &range, how, fn, r));
        TRY(r->run.s->out.err);
    }
    return OK;
}

static enum err give(void *user, struct slice bytes)
{
    struct reading *r = user;
    r->refused = r->fn(r->user, bytes);
    return r->refused;
}

static enum err give_picked(void *user, struct slice bytes)
{
    struct reading *r = user;
    size_t skip = size_min(r->picked_left.from, bytes.n);
    struct slice part = slice_sub(bytes, skip, skip + r->picked_left.length);
    r->picked_left.from -= (uint32_t)skip;
    r->picked_left.length -= (uint32_t)part.n;
    return give(r, part);
}

static enum err pick_url_fields(void *user, struct slice bytes)
{
    struct reading *r = user;
    for (size_t at = 0; at < bytes.n; at += PICK_STEP_BYTES) {
        TRY(msg_pick_feed(&r->pick, slice_sub(bytes, at, at + PICK_STEP_BYTES), give_picked, r));
        fiber_yield();
    }
    return OK;
}

static enum err read_section(struct reading *r)
{
    const struct imap_section *sec = r->url.section;
    if (sec->kind != IMAP_SECTION_FIELDS && sec->kind != IMAP_SECTION_FIELDS_NOT) {
        return read_url_range(r, imap_section_clip(sec, r->range), give);
    }
    r->picked_left = imap_section_clip(sec, (struct msg_range){0, UINT32_MAX});
    msg_pick_init(&r->pick, sec->names, sec->n_names, sec->kind == IMAP_SECTION_FIELDS_NOT);
    TRY(read_url_range(r, r->range, pick_url_fields));
    return msg_pick_finish(&r->pick, give_picked, r);
}

static enum err read_url(struct imap_session *s, struct slice url, struct reading *r)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    TRY(imap_url_parse(url, &arena, &r->url));
    TRY(find_mailbox(s, r, &arena));
    TRY(find_range(r, &arena));
    return read_section(r);
}

enum err imap_url_read(struct imap_session *s, struct slice url, imap_chunk_fn fn, void *user, bool *out_bad)
{
    struct reading r = {.fn = fn, .user = user};
    r.run = (struct imap_fetch_run){.s = s, .out = &s->out, .view = &r.view};
    enum err e = read_url(s, url, &r);
    *out_bad = r.refused == OK && (e == ERR_INVAL || e == ERR_LIMIT || e == ERR_NOTFOUND || e == ERR_STALE ||
                                   e == ERR_EXPUNGED || e == ERR_PERM);
    return e;
}
