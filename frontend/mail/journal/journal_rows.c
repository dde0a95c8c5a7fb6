#include "frontend/mail/journal/journal_rows.h"

#include "frontend/mail/policy/outgoing.h"
#include "frontend/mail/submit_parcel.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/mail/trace_id.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"
#include "proto/message/message_id.h"

/* A copy that fails causes no DSN. FORWARDED makes storage hold a copy that has expired, instead of dropping it. 8BIT
 * is set whatever the content is, because a 7-bit message is sent unchanged in either case. */
#define COPY_FLAGS (QUEUE_FLAG_JOURNAL | QUEUE_FLAG_NO_DSN | QUEUE_FLAG_KEEP | QUEUE_FLAG_FORWARDED | QUEUE_FLAG_8BIT)

struct journal_row {
    Pb__QueueMail mail;
    Pb__QueueMessage message;
    Pb__QueueJournal journal;
    Pb__QueueSigning signing;
};

static bool line_is_listed(const struct journal_line *line, uint32_t copy)
{
    return line->copy == copy && !line->refused && (!line->junk || line->wants_junk);
}

static bool copy_is_due(const struct journals *j, uint32_t copy)
{
    for (uint32_t i = 0; i < j->n_lines && !j->copies[copy].committed; i++) {
        if (line_is_listed(&j->lines[i], copy) && !j->lines[i].elsewhere) {
            return true;
        }
    }
    return false;
}

static bool line_is_repeated(const struct journals *j, const struct journal_line *line)
{
    for (const struct journal_line *earlier = j->lines; earlier < line; earlier++) {
        if (line_is_listed(earlier, line->copy) && slice_ieq_str(slice_str(earlier->address), line->address)) {
            return true;
        }
    }
    return false;
}

/* Piler takes the id only from the first line of the field, or from the second if the first is empty. */
static bool id_is_readable(struct slice name, struct slice field)
{
    const struct slice value = slice_trim(slice_sub(field, name.n + 1, field.n));
    const struct slice line = slice_trim(slice_sub(value, 0, slice_find(value, '\n')));
    if (field.p[name.n] != ':') {
        return false;
    }
    return msg_id_lacks_only_brackets(line) || (slice_istarts_with(line, "<") && slice_trim(trace_id_bare(line)).n > 0);
}

bool journal_header_has_id(struct slice header)
{
    struct slice name, value, field;
    while (msg_header_next(&header, &name, &value, &field)) {
        if (slice_ieq_str(name, "Message-ID")) {
            return id_is_readable(name, field);
        }
    }
    return false;
}

/* A target that checks DMARC needs the signatures. Piler treats all messages without a Message-ID as one message. The
 * generated id contains no host name, so that every process gives the same id to the copies of one message. */
static enum err copy_prefix_identify(const struct journals *j, uint32_t copy, struct journal_message m, struct buf *io)
{
    if (journals_copy_is_signed(j, &j->copies[copy]) && m.signatures.n <= JOURNAL_SIGNATURES_BYTES_MAX) {
        TRY(buf_append_slice(io, m.signatures));
        m.has_message_id = m.has_message_id || journal_header_has_id(m.signatures);
    }
    if (m.has_message_id) {
        return OK;
    }
    return buf_printf(io, "Message-ID: <%s@journal.invalid>\r\n", m.id);
}

static enum err copy_prefix_build(const struct journals *j, uint32_t copy, struct journal_message m,
                                  struct arena *arena, ProtobufCBinaryData *out)
{
    SCOPED_BUF(prefix, JOURNAL_PREFIX_BYTES_MAX);
    TRY(buf_printf(&prefix, "X-Envelope-From: <%s>\r\n", j->reverse_path));
    for (const struct journal_line *line = j->lines; line < j->lines + j->n_lines; line++) {
        if (line_is_listed(line, copy) && !line_is_repeated(j, line)) {
            TRY(buf_printf(&prefix, "X-Envelope-To: <%s>\r\n", line->address));
        }
    }
    TRY(copy_prefix_identify(j, copy, m, &prefix));
    *out = (ProtobufCBinaryData){.len = prefix.len, .data = arena_dup(arena, buf_slice(&prefix).p, prefix.len)};
    TRY_ALLOC(out->data);
    return OK;
}

static enum err copy_address(const struct journals *j, const Pb__Journal *setting, uint32_t flags, struct arena *arena,
                             struct journal_row *io)
{
    struct submit_rcpt to = {.address = setting->to, .orcpt = "", .local = true};
    const struct outgoing_mail copy = {.cfg = j->cfg,
                                       .arena = arena,
                                       .kind = OUTGOING_JOURNAL,
                                       .target = setting->account != 0 ? OUTGOING_TO_UNCOUNTED : OUTGOING_TO_SERVER,
                                       .originator = "",
                                       .recipient = setting->to,
                                       .flags = flags};
    struct account_ref payer = {.id = {0}};
    struct outgoing_verdict verdict;
    TRY(outgoing_decide(&copy, &payer, &verdict));
    io->mail.hold = verdict.hold;
    io->message.flags |= verdict.flags;
    if (setting->account != 0) {
        to.domain = (char *)(uintptr_t)mail_address_domain(setting->to);
        io->message.flags |= QUEUE_FLAG_LOCAL;
    } else {
        TRY(submit_rcpt_remote(setting->to, arena, &to));
    }
    return submit_parcels_fill(&to, 1, arena, &io->mail);
}

/* The copy has no originator, so that no customer's command or trace selects it. */
static enum err copy_row_build(const struct journals *j, uint32_t index, struct journal_message m, struct arena *arena,
                               Pb__QueueMail **out)
{
    const struct journal_copy *copy = &j->copies[index];
    struct journal_row *row = arena_alloc(arena, sizeof(*row));
    TRY_ALLOC(row);
    *row = (struct journal_row){PB__QUEUE_MAIL__INIT, PB__QUEUE_MESSAGE__INIT, PB__QUEUE_JOURNAL__INIT,
                                PB__QUEUE_SIGNING__INIT};
    row->journal.owner = (char *)(uintptr_t)copy->owner;
    row->journal.account = copy->setting.account;
    row->journal.to_tenant = copy->setting.to_tenant;
    row->message.journal = &row->journal;
    row->message.id = (char *)(uintptr_t)m.id;
    row->message.skip = m.skip;
    row->message.kind = PB__QUEUE_KIND__KIND_NOTICE;
    row->message.flags = COPY_FLAGS;
    if (backend_has(j->cfg->backend, FEATURE_FORGERIES)) {
        row->message.unproven_authors = m.unproven_authors;
    }
    if (j->cfg->of_mx) {
        row->message.flags |= QUEUE_FLAG_MX;
    }
    if (m.replying_user != NULL && journals_copy_is_signed(j, copy)) {
        row->signing.user = (char *)(uintptr_t)m.replying_user;
        row->message.signing = &row->signing;
    }
    row->mail.message = &row->message;
    row->mail.lifetime_ms = j->cfg->lifetime_ms;
    TRY(copy_prefix_build(j, index, m, arena, &row->message.prefix));
    TRY(copy_address(j, &copy->setting, m.flags, arena, row));
    *out = &row->mail;
    return OK;
}

enum err journal_rows_build(struct journals *j, struct journal_message m, struct arena *arena, Pb__JournalCopies *out)
{
    pb__journal_copies__init(out);
    if (j->n_copies == 0) {
        return OK;
    }
    out->mails = arena_calloc(arena, j->n_copies, sizeof(Pb__QueueMail *));
    TRY_ALLOC(out->mails);
    for (uint32_t i = 0; i < j->n_copies; i++) {
        j->copies[i].requested = copy_is_due(j, i);
        if (j->copies[i].requested) {
            TRY(copy_row_build(j, i, m, arena, &out->mails[out->n_mails++]));
        }
    }
    return OK;
}

enum err journal_rows_pack(struct journals *j, struct journal_message m, struct arena *arena, ProtobufCBinaryData *out)
{
    Pb__JournalCopies copies;
    TRY(journal_rows_build(j, m, arena, &copies));
    *out = (ProtobufCBinaryData){.len = 0};
    if (copies.n_mails == 0) {
        return OK;
    }
    out->data = arena_alloc(arena, pb__journal_copies__get_packed_size(&copies));
    TRY_ALLOC(out->data);
    out->len = pb__journal_copies__pack(&copies, out->data);
    return OK;
}

void journal_rows_committed(struct journals *j)
{
    for (uint32_t i = 0; i < j->n_copies; i++) {
        j->copies[i].committed = j->copies[i].committed || j->copies[i].requested;
    }
}
