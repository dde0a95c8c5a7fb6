#include "frontend/imap/imap_capability.h"

#include "frontend/imap/content/imap_fetch_item.h"
#include "frontend/imap/mailboxes/imap_status.h"
#include "frontend/imap/session/imap_session.h"
#include "frontend/sieve_host/script_deliver.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define TEXT_BYTES_MAX 4096
#define IMAPSIEVE "IMAPSIEVE="

/* What a word depends on, besides the `capable` of its descriptor. `needs` must make no circle. */
static const struct rule {
    const char *word;
    const char *needs;
    enum feature feature;
} rules[] = {
    {"ACL", "", FEATURE_SHARES},
    {"CREATE-SPECIAL-USE", "SPECIAL-USE", FEATURE_NONE},
    {"ESORT", "SORT ESEARCH", FEATURE_NONE},
    {"IMAP4rev2", /* RFC 9051, appendix E */
     "BINARY CHILDREN ENABLE ESEARCH IDLE LIST-EXTENDED LIST-STATUS LITERAL+ MOVE NAMESPACE SASL-IR SEARCHRES "
     "SPECIAL-USE STATUS=SIZE UIDPLUS UNSELECT",
     FEATURE_NONE},
    {IMAPSIEVE, "METADATA", FEATURE_NONE},
    {"LIST-MYRIGHTS", "ACL LIST-EXTENDED", FEATURE_NONE},
    {"LIST-STATUS", "LIST-EXTENDED", FEATURE_NONE},
    {"MULTIAPPEND", "", FEATURE_APPEND},
    {"MULTISEARCH", "ESEARCH", FEATURE_NONE},
    {"NOTIFY", "", FEATURE_NOTIFY},
    {"PARTIAL", "ESEARCH", FEATURE_NONE},
    {"PREVIEW", "", FEATURE_PREVIEW},
    {"QRESYNC", "CONDSTORE ENABLE", FEATURE_NONE},
    {"REPLACE", "", FEATURE_APPEND},
    {"RIGHTS=texk", "ACL", FEATURE_NONE},
    {"SEARCHRES", "ESEARCH", FEATURE_NONE},
    {"SORT", "", FEATURE_SORT},
    {"SORT=DISPLAY", "SORT", FEATURE_NONE},
    {"THREAD=ORDEREDSUBJECT", "", FEATURE_SORT},
    {"THREAD=REFERENCES", "", FEATURE_SORT},
    {"THREAD=REFS", "", FEATURE_SORT},
    {"UTF8=ACCEPT", "ENABLE", FEATURE_NONE},
};

/* Takes the next word of a list that has blanks or commas between its words. False at the end. */
static bool word_next(struct slice *io_list, struct slice *out)
{
    while (io_list->n > 0) {
        size_t n = 0;
        while (n < io_list->n && io_list->p[n] != ' ' && io_list->p[n] != ',') {
            n++;
        }
        *out = slice_sub(*io_list, 0, n);
        *io_list = slice_sub(*io_list, n + 1, io_list->n);
        if (n > 0) {
            return true;
        }
    }
    return false;
}

static struct slice list_of(const char *words)
{
    return slice_str(words == NULL ? "" : words);
}

/* A descriptor's word that ends in "=" gets a value when it is written. */
static bool takes_value(struct slice word)
{
    return word.p[word.n - 1] == '=';
}

/* The operator names a word in full, or by what stands before its "=": THREAD means every algorithm. */
static bool is_named(struct slice word, struct slice name)
{
    if (takes_value(word)) {
        name = slice_sub(name, 0, slice_find(name, '='));
    }
    return slice_ieq(word, name) || slice_ieq(slice_sub(word, 0, slice_find(word, '=')), name);
}

static bool is_hidden(const struct imap_server_config *cfg, struct slice word)
{
    struct slice name;
    for (struct slice list = list_of(cfg->hidden); word_next(&list, &name);) {
        if (is_named(word, name)) {
            return true;
        }
    }
    return false;
}

static const struct rule *rule_find(struct slice word)
{
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
        if (word.p[0] == (uint8_t)rules[i].word[0] && slice_eq_str(word, rules[i].word)) {
            return &rules[i];
        }
    }
    return NULL;
}

static bool level_allows(const struct imap_server_config *cfg, const struct rule *rule)
{
    return rule->feature == FEATURE_NONE || (cfg->backend != NULL && backend_has(cfg->backend, rule->feature));
}

/* The usual case. It spares each greeting and login a look at the rules for every word. */
static bool all_are_allowed(const struct imap_server_config *cfg)
{
    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
        if (!level_allows(cfg, &rules[i])) {
            return false;
        }
    }
    return list_of(cfg->hidden).n == 0;
}

static bool is_allowed(const struct imap_server_config *cfg, struct slice word)
{
    const struct rule *rule = rule_find(word);
    struct slice needed;
    if (is_hidden(cfg, word)) {
        return false;
    }
    if (rule == NULL) {
        return true;
    }
    for (struct slice list = list_of(rule->needs); word_next(&list, &needed);) {
        if (!is_allowed(cfg, needed)) {
            return false;
        }
    }
    return level_allows(cfg, rule);
}

bool imap_sieve_capable(const struct imap_session *s)
{
    return s->cfg->scripts != NULL && backend_has(s->cfg->backend, FEATURE_SIEVE);
}

/* A walk over the words that a session is offered, or over all that the program has. It ends at the first error. */
struct walk {
    const struct imap_session *s; /* NULL: all */
    bool asks_rules;
    enum err (*visit)(const struct walk *w, struct slice word);
    struct buf *text;
    struct slice wanted;
};

static enum err walk_list(const struct walk *w, const char *words, bool (*capable)(const struct imap_session *s))
{
    struct slice word;
    if (words == NULL || (w->s != NULL && capable != NULL && !capable(w->s))) {
        return OK;
    }
    if (w->text != NULL && !w->asks_rules && strchr(words, '=') == NULL) { /* they are written as they stand */
        return w->visit(w, slice_str(words));
    }
    for (struct slice list = list_of(words); word_next(&list, &word);) {
        if (!w->asks_rules || is_allowed(w->s->cfg, word)) {
            TRY(w->visit(w, word));
        }
    }
    return OK;
}

static bool imapsieve_capable(const struct imap_session *s)
{
    return s->cfg->managesieve && imap_sieve_capable(s);
}

static bool tokens_capable(const struct imap_session *s)
{
    return s->state == IMAP_STATE_NOT_AUTHENTICATED && auth_takes_tokens(s->cfg->auth) &&
           auth_allowed(s->cfg->auth, s->conn);
}

static enum err walk_all(const struct walk *w)
{
    for (size_t i = 0; imap_cmd_table[i] != NULL; i++) {
        TRY(walk_list(w, imap_cmd_table[i]->capability, imap_cmd_table[i]->capable));
    }
    for (size_t i = 0; imap_fetch_table[i] != NULL; i++) {
        TRY(walk_list(w, imap_fetch_table[i]->capability, NULL));
    }
    for (size_t i = 0; imap_status_table[i] != NULL; i++) {
        TRY(walk_list(w, imap_status_table[i]->capability, NULL));
    }
    TRY(walk_list(w, "AUTH=OAUTHBEARER AUTH=XOAUTH2", tokens_capable));
    return walk_list(w, IMAPSIEVE, imapsieve_capable);
}

static enum err write_word(const struct walk *w, struct slice word)
{
    TRY(buf_append_u8(w->text, ' '));
    TRY(buf_append_slice(w->text, word));
    if (!takes_value(word)) {
        return OK;
    }
    if (slice_eq_str(word, IMAPSIEVE)) {
        /* RFC 6785, 2.1. A URL without a port means 4190, where ManageSieve is seen from outside. */
        return buf_printf(w->text, "sieve://%s", w->s->cfg->scripts->hostname);
    }
    return buf_append_u64_dec(w->text, w->s->cfg->limits.message_bytes_max); /* APPENDLIMIT (RFC 7889) */
}

const char *imap_capabilities(const struct imap_session *s, struct arena *arena)
{
    SCOPED_BUF(text, TEXT_BYTES_MAX);
    const struct walk w = {.s = s, .asks_rules = !all_are_allowed(s->cfg), .visit = write_word, .text = &text};
    if (buf_append_str(&text, "CAPABILITY IMAP4rev1") != OK || walk_all(&w) != OK) {
        return NULL;
    }
    return arena_slice_str(arena, buf_slice(&text));
}

static enum err stop_at_equal(const struct walk *w, struct slice word)
{
    return slice_ieq(word, w->wanted) ? ERR_EXISTS : OK;
}

bool imap_offers(const struct imap_session *s, const char *word)
{
    const struct walk w = {.s = s, .asks_rules = true, .visit = stop_at_equal, .wanted = slice_str(word)};
    return walk_all(&w) == ERR_EXISTS;
}

static enum err stop_at_named(const struct walk *w, struct slice word)
{
    return is_named(word, w->wanted) ? ERR_EXISTS : OK;
}

bool imap_capability_exists(struct slice word)
{
    const struct walk w = {.visit = stop_at_named, .wanted = word};
    return walk_all(&w) == ERR_EXISTS;
}

enum err imap_hidden_check(const char *hidden, struct buf *why)
{
    struct slice word;
    for (struct slice list = list_of(hidden); word_next(&list, &word);) {
        const char *fault = NULL;
        /* Without LOGINDISABLED clients would send passwords before TLS. */
        if (slice_ieq_str(word, "IMAP4rev1") || slice_ieq_str(word, "LOGINDISABLED")) {
            fault = "cannot be hidden";
        } else if (!imap_capability_exists(word)) {
            fault = "is not a capability of this server";
        }
        if (fault != NULL) {
            return EXPLAIN(why, ERR_INVAL, "imap.hide_capabilities: '%.*s' %s", (int)word.n, (const char *)word.p,
                           fault);
        }
    }
    return OK;
}
