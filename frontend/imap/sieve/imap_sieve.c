#include "frontend/imap/sieve/imap_sieve.h"

#include "frontend/imap/content/imap_page.h"
#include "frontend/sieve_host/script_deliver.h"
#include "frontend/sieve_host/script_slot.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"

#define PAGE_MESSAGES 100 /* few, since their flags grow old while scripts run */
#define PAGE_COLUMNS (FETCH_COL_FLAGS | FETCH_COL_INTERNAL | FETCH_COL_SIZE)
#define ADDRESS_BYTES_MAX 320

/* --- what a run is told --- */

/* The address in the first field of this name, without its angle brackets. *io stays if there is none. */
static void address_of_field(struct slice header, const char *field, struct arena *arena, const char **io)
{
    struct slice name = {NULL, 0};
    struct slice value = {NULL, 0};
    struct slice line;
    while (!slice_ieq_str(name, field)) {
        if (!msg_header_next(&header, &name, &value, &line)) {
            return;
        }
    }
    value = slice_trim(value);
    if (value.n > 0 && value.p[0] == '<') {
        value = slice_sub(value, 1, slice_find(value, '>'));
    }
    for (size_t i = 0; i < value.n; i++) {
        if (value.p[i] < ' ' || i == ADDRESS_BYTES_MAX) {
            return;
        }
    }
    const char *text = arena_slice_str(arena, value);
    if (text != NULL) {
        *io = text;
    }
}

static enum err facts_of_event(const struct imap_sieve *run, uint32_t uid, struct arena *arena, struct sieve_facts *io)
{
    struct imap_flags changed = {.system = 0};
    io->occasion = SIEVE_AT_IMAP_EVENT;
    io->cause = run->cause;
    if (run->changed_flags != NULL) {
        TRY(run->changed_flags(run->user, uid, arena, &changed));
    }
    return imap_flags_text(&changed, arena, &io->changed_flags);
}

/* The envelope is made from the header, as far as that tells it. */
static enum err facts_of_mail(const struct imap_sieve *run, const struct imap_mail *mail,
                              const struct script_host *host, struct sieve_facts *out)
{
    struct u128 random = rng_u128(rng_system());
    char unique[33];
    u128_hex(&random, unique);
    *out = script_host_facts(host);
    out->occasion = SIEVE_AT_IMAP_FILTER;
    out->to = out->owner;
    out->hostname = run->s->cfg->scripts->hostname;
    out->authserv_id = run->s->cfg->scripts->dmarc.authserv_id;
    out->mailbox = run->mailbox_name;
    out->unique = arena_strdup(host->arena, unique);
    TRY_ALLOC(out->unique);
    address_of_field(buf_slice(&mail->spooled.header), "Return-Path", host->arena, &out->from);
    address_of_field(buf_slice(&mail->spooled.header), "Delivered-To", host->arena, &out->to);
    if (run->cause != NULL) {
        TRY(facts_of_event(run, mail->uid, host->arena, out));
    }
    return imap_flags_text(&mail->flags, host->arena, &out->flags);
}

/* --- one message --- */

static enum err mail_filter(const struct imap_sieve *run, struct imap_mail *mail, struct arena *arena,
                            struct imap_outcome *outcome)
{
    struct imap_session *s = run->s;
    struct script_host host;
    struct sieve_message message;
    struct sieve_facts facts;
    struct sieve_result result;
    const struct sieve_job job = {.scripts = run->scripts,
                                  .n_scripts = run->n_scripts,
                                  .message = &message,
                                  .facts = &facts,
                                  .host = &host.host,
                                  .limits = &s->cfg->scripts->limits};
    script_host_init(&host, s->cfg->backend, &s->account, s->cfg->scripts->shared_prefix, arena);
    host.share_right = RIGHT_INSERT; /* the user copies the message, as with COPY */
    TRY(imap_mail_view(mail, &message));
    TRY(facts_of_mail(run, mail, &host, &facts));
    TRY(script_slot_run(&job, arena, &result));
    arena->limit_bytes += IMAP_ARENA_BYTES_MAX; /* the run may have used it up, and the actions need room */
    if (result.failed != NULL) {
        outcome->problem = imap_sieve_problem(&result.problem, arena);
    }
    if (result.failed != NULL && run->cause == NULL) { /* FILTER tells the client, so the owner needs no notice */
        return OK;
    }
    return imap_actions_do(&(struct imap_actions){mail, &host, &job, &result, outcome});
}

const char *imap_sieve_problem(const struct sieve_problem *problem, struct arena *arena)
{
    const char *text = arena_printf(arena, "line %u, column %u: %s", problem->line, problem->column, problem->text);
    if (text == NULL) {
        return "the script needs too much memory";
    }
    return text;
}

/* Each further message would wait for the same error. */
static bool storage_is_away(enum err e)
{
    return e != OK && e != ERR_FULL && strcmp(imap_error_of(e, IMAP_ABOUT_MESSAGE).code, "UNAVAILABLE") == 0;
}

/* *io_cold: a message has failed with ERR_COLD. The others go on, but do not wait for the bucket. */
static enum err row_filter(const struct imap_sieve *run, const Pb__ReadFetchResult *r, const struct imap_row *row,
                           bool *io_cold)
{
    struct imap_outcome outcome = {.acted = false};
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    SCOPED(imap_mail_fini)
    struct imap_mail mail = {.s = run->s, .mailbox = run->mailbox, .uid = row->uid, .bytes = row->size};
    spooled_init(&mail.spooled, run->s->cfg->scripts->spool);
    mail.cached_only = *io_cold;
    mail.internal_s = (int64_t)get_le64(row->values[FETCH_INTERNAL]);
    TRY(imap_flags_of(row->flags, row->overflow, (struct imap_flags){0, r->keywords, r->n_keywords}, &arena,
                      &mail.flags));
    enum err e = mail_filter(run, &mail, &arena, &outcome);
    run->s->dirty = run->s->dirty || outcome.acted;
    if (e == ERR_EXPUNGED) {
        return OK;
    }
    if (e != OK && outcome.problem == NULL) {
        outcome.problem = imap_error_of(e, IMAP_ABOUT_MAILBOX).text;
    }
    run->done(run->user, row->uid, &outcome);
    if (e == ERR_COLD) {
        *io_cold = true;
    } else if (storage_is_away(e)) {
        return e;
    }
    return OK;
}

/* --- many --- */

/* The scripts of an event run to their end, since the command has been carried out. */
static bool run_is_given_up(const struct imap_sieve *run)
{
    return run->cause == NULL && run->s->out.err != OK;
}

static enum err page_filter(const struct imap_sieve *run, Pb__ReadFetch *req, bool *io_cold)
{
    struct imap_page page;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__ReadFetchResult *r = NULL;
    SCOPED_REPLY(reply);
    TRY(imap_call(run->s, &run->s->account, rpc_fetch(req, &r), &arena, &reply));
    TRY(imap_page_init(&page, r, reply.attach, PAGE_COLUMNS));
    for (uint32_t i = 0; i < r->rows && !run_is_given_up(run); i++) {
        struct imap_row row;
        TRY(imap_page_row(&page, i, &row));
        TRY(row_filter(run, r, &row, io_cold));
    }
    if (r->next_uid != 0 && r->next_uid <= req->from_uid) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    req->from_uid = r->next_uid;
    return OK;
}

static enum err chunk_filter(const struct imap_sieve *run, const struct uidset *chunk, bool *io_cold)
{
    Pb__ReadFetch req = PB__READ_FETCH__INIT;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    req.account = run->s->account.id.v;
    req.mailbox = run->mailbox.v;
    req.columns = PAGE_COLUMNS;
    TRY(imap_put_uids(chunk, &arena, &req.uids));
    do {
        TRY(page_filter(run, &req, io_cold));
    } while (req.from_uid != 0);
    return OK;
}

enum err imap_sieve_run(const struct imap_sieve *run, const struct uidset *uids)
{
    struct imap_chunks chunks = {.set = uids};
    bool more = true;
    bool cold = false;
    SCOPED_UIDSET(chunk);
    while (!run_is_given_up(run)) {
        TRY(imap_chunk_next(&chunks, PAGE_MESSAGES, &chunk, &more));
        if (!more) {
            break;
        }
        TRY(chunk_filter(run, &chunk, &cold));
    }
    if (cold) {
        return ERR_COLD;
    }
    return OK;
}
