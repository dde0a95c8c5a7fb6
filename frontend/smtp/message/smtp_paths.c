#include "frontend/smtp/message/smtp_paths.h"

#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/address.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"

#define ADDRESS_PART_BYTES 512 /* A longer part is cut, and then equals no recipient. */
#define CAUGHT_BYTES_MAX (512 * 1024)
#define CAUGHT_LINE_BYTES 76

static void mark_named_rcpts(struct smtp_envelope *e, struct slice address_list)
{
    uint8_t memory[MSG_ADDRESS_TEXTS * ADDRESS_PART_BYTES];
    struct msg_address a;
    struct msg_lex lex = msg_lex_make(address_list);
    msg_address_init(&a, memory, ADDRESS_PART_BYTES);
    while (msg_address_next(&lex, &a)) {
        const struct slice local = msg_text_slice(&a.mailbox);
        for (struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
            if (r->forwards && !r->in_header) {
                const struct mail_address named = mail_address_split_str(r->address);
                r->in_header = slice_ieq(named.local, local) && slice_ieq(named.domain, msg_text_slice(&a.host));
            }
        }
    }
}

void smtp_paths_find_in_header(struct smtp_envelope *e, struct slice header)
{
    struct slice name, value, line;
    bool forwards = false;
    for (uint32_t i = 0; i < e->n_rcpts; i++) {
        forwards = forwards || e->rcpts[i].forwards;
    }
    while (forwards && msg_header_next(&header, &name, &value, &line)) {
        if (slice_ieq_str(name, "To") || slice_ieq_str(name, "Cc")) {
            mark_named_rcpts(e, value);
        }
    }
}

bool smtp_paths_is_private(const struct smtp_rcpt *r, uint32_t position)
{
    return r->reaches != NULL && r->reaches[position].owner.account != 0;
}

/* Returns NULL if the RCPT does not lead to the target. */
static const struct smtp_reach *find_reach(const struct smtp_envelope *e, const struct smtp_rcpt *r,
                                           const struct smtp_target *t)
{
    static const struct smtp_reach without_forward = {.route = SMTP_ROUTE_ALIAS};
    for (uint32_t i = 0; i < r->n; i++) {
        if (&e->targets[r->targets[i]] == t) {
            return r->reaches != NULL ? &r->reaches[i] : &without_forward;
        }
    }
    return NULL;
}

/* --- catch-alls --- */

/* The address of a user who forwards to the target may be blind, and does not count. */
static bool is_address_of(const struct smtp_envelope *e, const struct smtp_rcpt *r, const struct smtp_target *t)
{
    const struct smtp_reach *reach = find_reach(e, r, t);
    return reach != NULL && (reach->route <= SMTP_ROUTE_ALIAS || t->stands_in);
}

/* Returns whether all RCPTs that reach the target match one catch-all, and reach the target only through a forward. */
static bool stands_in_for_catch_all(const struct smtp_envelope *e, const struct smtp_target *t)
{
    const char *domain = NULL;
    if (!t->several_rcpts || t->route <= SMTP_ROUTE_ALIAS || e->n_lists > 0) {
        return false;
    }
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        if (find_reach(e, r, t) == NULL) {
            continue;
        }
        if (!r->catch_all || (domain != NULL && strcmp(domain, r->domain) != 0)) {
            return false;
        }
        domain = r->domain;
    }
    return domain != NULL;
}

static bool is_caught(const struct smtp_envelope *e, const struct smtp_target *t)
{
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        if (r->catch_all && is_address_of(e, r, t)) {
            return true;
        }
    }
    return false;
}

static bool has_list(const struct smtp_envelope *e, const struct smtp_target *t)
{
    return t->several_rcpts && is_caught(e, t);
}

/* Appends the RCPT's address, unless the list has it or would exceed bytes_max. */
static enum err caught_append(const struct smtp_rcpt *r, size_t bytes_max, struct buf *io_list)
{
    const char *address;
    SCOPED_ARENA(arena, CAUGHT_BYTES_MAX);
    TRY(recipient_fields_original_to(r->address, r->lmtp_orcpt, &arena, &address));
    const struct slice wanted = slice_str(address);
    for (struct slice rest = buf_slice(io_list); rest.n > 0;) {
        if (slice_ieq(piece_take(&rest, ','), wanted)) {
            return OK;
        }
    }
    if (io_list->len + strlen(", ") + wanted.n > bytes_max) {
        return OK;
    }
    return buf_printf(io_list, ", %s", address);
}

static enum err caught_list(const struct smtp_envelope *e, const struct smtp_target *t, size_t bytes_max,
                            struct buf *out)
{
    TRY(buf_append_str(out, t->fields.original_to != NULL ? t->fields.original_to : t->address));
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        if (is_address_of(e, r, t)) {
            TRY(caught_append(r, bytes_max, out));
        }
    }
    return OK;
}

/* Returns the length of the target's list, or more if it has duplicates. */
static enum err caught_measure(const struct smtp_envelope *e, const struct smtp_target *t, size_t *out_bytes)
{
    size_t bytes = 0;
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts && bytes <= DELIVERY_ADDRESS_BYTES_MAX; r++) {
        const char *address;
        SCOPED_ARENA(arena, CAUGHT_BYTES_MAX);
        if (is_address_of(e, r, t)) {
            TRY(recipient_fields_original_to(r->address, r->lmtp_orcpt, &arena, &address));
            bytes += strlen(", ") + strlen(address);
        }
    }
    *out_bytes = bytes;
    return OK;
}

enum err smtp_paths_find_long_lists(struct smtp_envelope *e)
{
    size_t request_bytes = e->bytes;
    for (struct smtp_target *t = e->targets; t < e->targets + e->n_targets; t++) {
        size_t bytes;
        t->stands_in = stands_in_for_catch_all(e, t);
        if (!has_list(e, t)) {
            continue;
        }
        TRY(caught_measure(e, t, &bytes));
        t->long_fields = bytes > DELIVERY_ADDRESS_BYTES_MAX || request_bytes + bytes > SMTP_TARGET_BYTES_MAX;
        request_bytes += size_min(bytes, DELIVERY_ADDRESS_BYTES_MAX);
    }
    return OK;
}

static enum err caught_list_in_row(struct smtp_envelope *e, struct smtp_target *t)
{
    SCOPED_BUF(list, CAUGHT_BYTES_MAX);
    TRY(caught_list(e, t, size_min(DELIVERY_ADDRESS_BYTES_MAX, u64_minus(SMTP_TARGET_BYTES_MAX, e->bytes)), &list));
    const char *text = arena_slice_str(e->arena, buf_slice(&list));
    TRY_ALLOC(text);
    e->bytes += list.len - slice_str(t->fields.original_to).n;
    t->fields.original_to = text;
    return OK;
}

enum err smtp_paths_list_caught(struct smtp_envelope *e)
{
    for (struct smtp_target *t = e->targets; t < e->targets + e->n_targets; t++) {
        if (has_list(e, t)) {
            TRY(caught_list_in_row(e, t));
        }
    }
    return OK;
}

enum err smtp_paths_write_long_fields(const struct smtp_envelope *e, const struct smtp_target *t, struct buf *out)
{
    SCOPED_BUF(list, 2 * CAUGHT_BYTES_MAX);
    size_t line_start = out->len;
    TRY(caught_list(e, t, CAUGHT_BYTES_MAX, &list));
    TRY(buf_append_str(out, "X-Original-To:"));
    for (struct slice rest = buf_slice(&list); rest.n > 0;) {
        const struct slice piece = slice_sub(rest, 0, slice_find(rest, ',') + 1);
        if (piece.p == buf_slice(&list).p) {
            TRY(buf_append_u8(out, ' '));
        } else if (piece.p[0] == ' ' && out->len - line_start + piece.n > CAUGHT_LINE_BYTES) {
            TRY(buf_append_str(out, "\r\n"));
            line_start = out->len;
        }
        TRY(buf_append_slice(out, piece));
        rest = slice_sub(rest, piece.n, rest.n);
    }
    return buf_printf(out, "\r\nDelivered-To: %s\r\n",
                      t->fields.delivered_to != NULL ? t->fields.delivered_to : t->name);
}

/* --- scripts --- */

static struct submit_owner find_forward_owner(const struct smtp_envelope *e, const struct smtp_target *t)
{
    struct submit_owner owner = {.account = 0};
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        const struct smtp_reach *reach = find_reach(e, r, t);
        if (reach != NULL && reach->owner.account == 0) { /* The sender knows this way, and may hear of a failure. */
            return reach->owner;
        }
        if (reach != NULL && owner.account == 0) {
            owner = reach->owner;
        }
    }
    return owner;
}

/* Only blind forwarders lead to the target, so its scripts see one of them. If the user may be a member of a
 * large list of this message, they see the user's own address. */
static const char *find_original_address(const struct smtp_envelope *e, const struct smtp_target *t)
{
    if (e->n_lists > 0) {
        return smtp_envelope_fields_of(e, t).original_to;
    }
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        const struct smtp_reach *reach = find_reach(e, r, t);
        if (reach != NULL && reach->route == t->route) {
            return r->address;
        }
    }
    return NULL;
}

enum err smtp_paths_describe(const struct smtp_envelope *e, const struct smtp_target *t, struct buf *io_addresses,
                             struct script_recipient *io)
{
    const char *first = NULL;
    for (const struct smtp_rcpt *r = e->rcpts; r < e->rcpts + e->n_rcpts; r++) {
        const struct smtp_reach *reach = find_reach(e, r, t);
        if (reach == NULL || (reach->route > SMTP_ROUTE_ALIAS && !r->in_header)) {
            continue;
        }
        if (first == NULL) {
            first = r->address;
        } else if (!slice_ieq_str(slice_str(r->address), first)) {
            TRY(buf_append(io_addresses, &r->address, sizeof(r->address)));
        }
    }
    if (first == NULL) {
        first = find_original_address(e, t);
    }
    io->address = first != NULL ? first : t->name;
    io->more_addresses = (const void *)buf_slice(io_addresses).p;
    io->n_more_addresses = (uint32_t)(io_addresses->len / sizeof(char *));
    io->fields = smtp_envelope_fields_of(e, t);
    if (io->fields.original_to == NULL) { /* Storage takes the target's address, which the scripts may not have. */
        io->fields.original_to = t->address;
    }
    io->forward_owner = find_forward_owner(e, t);
    return OK;
}
