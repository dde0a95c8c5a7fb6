#include "deploy/admin/readers/protocols/source_probe.h"

#include "deploy/admin/readers/protocols/server_link.h"
#include "deploy/admin/readers/protocols/server_sight.h"
#include "frontend/imap/imap_capability.h"
#include "frontend/sieve/sieve_extension.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define PROBE_SILENCE_MS 5000
#define OWN_SILENCE_MS 65000 /* smtp.greet_delay can be a minute */
#define OFFER_BYTES_MAX (64 * 1024)
#define SENTENCE_BYTES_MAX 2048
#define OUR_MECHANISMS "LOGIN OAUTHBEARER PLAIN XOAUTH2 "

/* What a server has said about itself. Each word is followed by a space. */
struct offer {
    struct buf lacking;    /* extensions */
    struct buf mechanisms; /* of logins, which we lack too */
    bool starttls;
    struct server_sight sight;
};

struct probed_protocol {
    const char *name;
    const struct source_protocol *login; /* NULL: it has none */
    const char *greeting;                /* how it begins */
    const char *ask;                     /* for the capabilities; NULL: the greeting has them, also after TLS */
    const char *starttls;
    const char *success; /* how the last line of the answer to that begins */
    /* Whether the line ends the greeting, or the answer to `command`. */
    bool (*ends)(struct slice line, const char *command);
    void (*take)(struct slice line, struct offer *io);
};

static void offer_fini(struct offer *o)
{
    buf_fini(&o->lacking);
    buf_fini(&o->mechanisms);
}

/* What does not fit is left out. */
static void offered_word_add(struct buf *words, struct slice word)
{
    for (struct slice rest = buf_slice(words); rest.n > 0;) {
        if (slice_ieq(piece_cut(&rest, ' '), word)) {
            return;
        }
    }
    if (word.n > 0) {
        enum err ignored = buf_printf(words, "%s ", server_words_of(word).text);
        (void)ignored;
    }
}

static void mechanisms_add(struct offer *o, struct slice list)
{
    while (list.n > 0) {
        struct slice mechanism = piece_cut(&list, ' ');
        if (!slice_iamong(mechanism, OUR_MECHANISMS)) {
            offered_word_add(&o->mechanisms, mechanism);
        }
    }
}

/* --- the protocols --- */

static bool imap_line_ends(struct slice line, const char *command)
{
    return command == NULL || slice_istarts_with(line, "p ");
}

static void imap_offer_take(struct slice line, struct offer *o)
{
    server_sight_take(&o->sight, line);
    if (!slice_istarts_with(line, "* CAPABILITY ")) {
        return;
    }
    for (line = slice_sub(line, strlen("* CAPABILITY "), line.n); line.n > 0;) {
        struct slice word = piece_take(&line, ' ');
        o->starttls = o->starttls || slice_ieq_str(word, "STARTTLS");
        if (slice_istarts_with(word, "AUTH=")) {
            mechanisms_add(o, slice_sub(word, strlen("AUTH="), word.n));
        } else if (!slice_iamong(word, "IMAP4 IMAP4rev1 LITERAL- LOGIN-REFERRALS ") &&
                   !slice_istarts_with(word, "RIGHTS=") && !imap_capability_exists(word)) {
            offered_word_add(&o->lacking, word);
        }
    }
}

static bool pop3_line_ends(struct slice line, const char *command)
{
    return command == NULL || strcmp(command, "CAPA") != 0 || slice_eq_str(line, ".") ||
           slice_istarts_with(line, "-ERR");
}

/* A greeting with something like "<1896.697170952@host>" offers APOP (RFC 1939, 7). */
static void pop3_offer_take(struct slice line, struct offer *o)
{
    struct slice word = piece_cut(&line, ' ');
    o->starttls = o->starttls || slice_ieq_str(word, "STLS");
    if (slice_ieq_str(word, "SASL")) {
        mechanisms_add(o, line);
    }
    if (slice_ieq_str(word, "+OK") && slice_find(line, '<') < slice_find(line, '>') && slice_find(line, '>') < line.n) {
        mechanisms_add(o, slice_str("APOP"));
    }
}

static bool sieve_line_ends(struct slice line, const char *command)
{
    (void)command;
    return !slice_istarts_with(line, "\"");
}

static void sieve_offer_take(struct slice line, struct offer *o)
{
    (void)piece_cut(&line, '"');
    struct slice name = piece_cut(&line, '"');
    (void)piece_cut(&line, '"');
    struct slice value = piece_cut(&line, '"');
    o->starttls = o->starttls || slice_ieq_str(name, "STARTTLS");
    if (slice_ieq_str(name, "SASL")) {
        mechanisms_add(o, value);
    }
    while (slice_ieq_str(name, "SIEVE") && value.n > 0) {
        struct slice extension = piece_cut(&value, ' ');
        if (sieve_extension_find(extension) == SIEVE_EXT_NONE) {
            offered_word_add(&o->lacking, extension);
        }
    }
}

static bool lmtp_line_ends(struct slice line, const char *command)
{
    (void)command;
    return line.n < 4 || line.p[3] != '-';
}

static void lmtp_offer_take(struct slice line, struct offer *o)
{
    o->starttls = o->starttls || slice_ieq_str(slice_sub(line, 4, line.n), "STARTTLS");
}

static const struct probed_protocol probed_imap = {"IMAP",       &source_imap, "* OK",         "p CAPABILITY",
                                                   "p STARTTLS", "p OK",       imap_line_ends, imap_offer_take};
static const struct probed_protocol probed_pop3 = {"POP3", &source_pop3, "+OK",          "CAPA",
                                                   "STLS", "+OK",        pop3_line_ends, pop3_offer_take};
static const struct probed_protocol probed_sieve = {"ManageSieve",   &source_managesieve, "OK", NULL, "STARTTLS", "OK",
                                                    sieve_line_ends, sieve_offer_take};
static const struct probed_protocol probed_lmtp = {"LMTP",     NULL,  "220",          "LHLO localhost",
                                                   "STARTTLS", "220", lmtp_line_ends, lmtp_offer_take};
static const struct probed_protocol probed_smtp = {"SMTP",     NULL,  "220",          "EHLO localhost",
                                                   "STARTTLS", "220", lmtp_line_ends, lmtp_offer_take};

/* --- one server --- */

struct probing {
    const struct source_probe *probe;
    const struct probed_protocol *protocol;
    const Pb__SourceServer *server;
    struct server_link link;
    struct offer offer;
};

static void probing_fini(struct probing *p)
{
    server_link_close(&p->link);
    offer_fini(&p->offer);
}

/* command NULL: the greeting is read. `success` is how the last line must begin. */
static enum err probe_exchange(struct probing *p, const char *command, const char *success, struct buf *why)
{
    struct slice line;
    size_t bytes = 0;
    if (command != NULL) {
        TRY(server_link_printf(&p->link, "%s\r\n", command));
    }
    do {
        TRY(server_link_line(&p->link, &line, why));
        p->protocol->take(line, &p->offer);
        bytes += line.n + 1;
    } while (!p->protocol->ends(line, command) && bytes < OFFER_BYTES_MAX);
    if (bytes >= OFFER_BYTES_MAX || !slice_istarts_with(line, success)) {
        return server_link_fail(&p->link, ERR_HERE(ERR_PROTOCOL), "the server's answer is not as expected", line, why);
    }
    return OK;
}

/* Gives the error of a step of frontend/source, whose reason lacks the protocol's name. */
static enum err probe_step_end(const struct probing *p, enum err e, const struct buf *reason, struct buf *why)
{
    if (e != OK) {
        return EXPLAIN(why, e, "%s: %.*s", p->protocol->name, (int)reason->len, (const char *)buf_slice(reason).p);
    }
    return OK;
}

static enum err probe_secure(struct probing *p, struct buf *why)
{
    const Pb__Source *source = p->probe->source;
    SCOPED_BUF(reason, SOURCE_WHY_BYTES);
    if (p->server->implicit_tls || source->tls == PB__SOURCE__TLS__OFF ||
        (source->tls == PB__SOURCE__TLS__MAY && !p->offer.starttls)) {
        return OK;
    }
    if (!p->offer.starttls) {
        return EXPLAIN(why, ERR_TLS, "%s: the server does not offer STARTTLS (see --tls)", p->protocol->name);
    }
    TRY(probe_exchange(p, p->protocol->starttls, p->protocol->success, why));
    TRY(probe_step_end(p, source_start_tls(p->probe->sources, source, p->server, p->link.dial, &reason), &reason, why));
    return probe_exchange(p, p->protocol->ask, "", why);
}

/* An ACL plugin lets a master user log in, and then hides all folders from it. */
static enum err probe_inbox_open(struct probing *p, struct buf *why)
{
    const enum err e = probe_exchange(p, "p EXAMINE INBOX", "p OK", why);
    if (e == ERR_PROTOCOL) {
        return EXPLAIN(why, e, MASTER_RIGHTS_HINT);
    }
    return e;
}

/* Most IMAP servers name their extensions only after a login. */
static enum err probe_log_in(struct probing *p, struct buf *why)
{
    const struct source_login login = {.protocol = p->protocol->login, .user = p->probe->login};
    SCOPED_BUF(answer, SOURCE_ANSWER_BYTES_MAX);
    SCOPED_BUF(reason, SOURCE_WHY_BYTES);
    enum err e = source_log_in(p->probe->sources, p->probe->source, &login, &p->link.dial, &answer, &reason);
    TRY(probe_step_end(p, e, &reason, why));
    if (p->protocol != &probed_imap) {
        return OK;
    }
    for (struct slice rest = buf_slice(&answer); rest.n > 0;) {
        imap_offer_take(piece_take(&rest, '\n'), &p->offer);
    }
    TRY(probe_inbox_open(p, why));
    return probe_exchange(p, "p NAMESPACE", "p ", why);
}

static enum err probe_talk(struct probing *p, struct buf *why)
{
    SCOPED_BUF(reason, SOURCE_WHY_BYTES);
    enum err e = source_connect(p->probe->sources, p->probe->source, p->server, &p->link.dial, &reason);
    TRY(probe_step_end(p, e, &reason, why));
    TRY(probe_exchange(p, NULL, p->protocol->greeting, why));
    if (p->protocol->ask != NULL) {
        TRY(probe_exchange(p, p->protocol->ask, "", why));
    }
    TRY(probe_secure(p, why));
    if (p->probe->login != NULL && p->protocol->login != NULL) {
        return probe_log_in(p, why);
    }
    return OK;
}

static void sentence_report(const struct source_probe *probe, enum probe_finding finding, struct buf *sentence)
{
    if (buf_append_u8(sentence, '\0') == OK) {
        probe->report(probe->user, finding, (const char *)buf_slice(sentence).p);
    }
}

static void lacking_report(const struct probing *p, const char *what, const struct buf *words)
{
    SCOPED_BUF(sentence, 2 * SENTENCE_BYTES_MAX);
    if (words->len > 0 &&
        buf_printf(&sentence, "%s: the source offers %s that Pillarbox lacks: %.*s", p->protocol->name, what,
                   (int)words->len - 1, (const char *)buf_slice(words).p) == OK) {
        sentence_report(p->probe, PROBE_LACKING, &sentence);
    }
}

static struct probing probing_make(const struct source_probe *probe, const struct probed_protocol *protocol,
                                   const Pb__SourceServer *server, uint64_t silence_ms_max)
{
    struct probing p = {probe, protocol, server, server_link_make(protocol->name, RESPONSE_IMAP, 0)};
    p.link.silence_ms_max = silence_ms_max;
    buf_init(&p.offer.lacking, SENTENCE_BYTES_MAX);
    buf_init(&p.offer.mechanisms, SENTENCE_BYTES_MAX);
    return p;
}

static void server_probe(const struct source_probe *probe, const struct probed_protocol *protocol,
                         const Pb__SourceServer *server)
{
    SCOPED_BUF(why, SENTENCE_BYTES_MAX);
    SCOPED(probing_fini) struct probing p = probing_make(probe, protocol, server, PROBE_SILENCE_MS);
    if (server != NULL && probe_talk(&p, &why) != OK) {
        sentence_report(probe, PROBE_FAULT, &why);
    }
    server_sight_report(&p.offer.sight, probe);
    lacking_report(&p, "extensions", &p.offer.lacking);
    lacking_report(&p, "ways to log in", &p.offer.mechanisms);
}

void source_probe_run(const struct source_probe *probe)
{
    server_probe(probe, &probed_imap, probe->source->imap);
    server_probe(probe, &probed_pop3, probe->source->pop3);
    server_probe(probe, &probed_sieve, probe->source->managesieve);
    server_probe(probe, &probed_lmtp, probe->source->lmtp);
}

enum err source_probe_own(struct sources *sources, enum probe_protocol protocol, const Pb__SourceServer *server,
                          struct buf *why)
{
    static const struct probed_protocol *const protocols[] = {
        [PROBE_SMTP] = &probed_smtp, [PROBE_IMAP] = &probed_imap, [PROBE_POP3] = &probed_pop3};
    Pb__Source source = PB__SOURCE__INIT;
    source.tls = PB__SOURCE__TLS__MAY;
    const struct source_probe probe = {.sources = sources, .source = &source};
    SCOPED(probing_fini) struct probing p = probing_make(&probe, protocols[protocol], server, OWN_SILENCE_MS);
    TRY(probe_talk(&p, why));
    if (!server->implicit_tls && !p.offer.starttls) {
        return EXPLAIN(why, ERR_TLS, "%s: the server does not offer STARTTLS; it may lack a certificate",
                       p.protocol->name);
    }
    return OK;
}
