#include "frontend/imap/search/imap_search.h"
#include "frontend/imap_syntax/imap_date.h"
#include "frontend/imap_syntax/imap_objectid.h"
#include "proto/base/calendar.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/message/message.h"

#define TEXT_BYTES_MAX ((size_t)256 * 1024)

static Pb__SearchKey *new_key(struct imap_cursor *c, Pb__SearchKey__Op op)
{
    static const Pb__SearchKey init = PB__SEARCH_KEY__INIT;
    Pb__SearchKey *key = arena_dup(c->arena, &init, sizeof(init));
    if (key == NULL) {
        (void)imap_parse_nomem(c);
        return NULL;
    }
    key->op = op;
    return key;
}

static bool set_children(struct imap_cursor *c, Pb__SearchKey *key, Pb__SearchKey *const *children, size_t n)
{
    key->children = arena_dup(c->arena, children, n * sizeof(*children));
    key->n_children = n;
    return key->children != NULL || imap_parse_nomem(c);
}

Pb__SearchKey *imap_search_key_new(struct imap_cursor *c, Pb__SearchKey__Op op, Pb__SearchKey *const *children,
                                   size_t n)
{
    Pb__SearchKey *key = new_key(c, op);
    if (key == NULL || !set_children(c, key, children, n)) {
        return NULL;
    }
    return key;
}

enum key_days { DAYS_ON, DAYS_BEFORE, DAYS_SINCE };

/* A row of the table below. */
struct key_row {
    const char *name;
    /* Takes the arguments, from the space before them, into the key. */
    bool (*parse)(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key);
    Pb__SearchKey__Op op;
    uint64_t set;       /* flags that a message must have */
    uint64_t clear;     /* flags that it must not have */
    enum key_days days; /* for keys with a date or an age */
    char *header;       /* the header field that the key is about */
    bool negate;
};

/* A string in the command's charset, as UTF-8. */
static bool parse_text(struct imap_cursor *c, struct imap_search *s, ProtobufCBinaryData *out)
{
    struct slice raw;
    if (!imap_parse_astring(c, &raw)) {
        return false;
    }
    SCOPED_BUF(utf8, TEXT_BYTES_MAX);
    const char *charset = s->charset == NULL ? "utf-8" : s->charset;
    const enum err e = s->bad_charset ? OK : msg_charset_to_utf8(charset, raw, &utf8);
    if (e == ERR_NOMEM) {
        return imap_parse_nomem(c);
    }
    if (e != OK) {
        return imap_parse_fail(c, "Invalid search string");
    }
    out->len = utf8.len;
    out->data = arena_dup(c->arena, buf_slice(&utf8).p, utf8.len);
    return out->data != NULL || imap_parse_nomem(c);
}

static bool key_plain(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    (void)c;
    (void)s;
    key->flags_set = row->set;
    key->flags_clear = row->clear;
    return true;
}

static bool key_text(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    if (row->header != NULL) {
        key->name = row->header;
    }
    return imap_parse_sp(c) && parse_text(c, s, &key->text);
}

static bool key_header(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    struct slice name;
    (void)row;
    if (!imap_parse_sp(c) || !imap_parse_astring(c, &name)) {
        return false;
    }
    key->name = arena_slice_str(c->arena, name);
    if (key->name == NULL) {
        return imap_parse_nomem(c);
    }
    return imap_parse_sp(c) && parse_text(c, s, &key->text);
}

static bool key_keyword(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    struct slice name;
    (void)s;
    (void)row;
    if (!imap_parse_sp(c) || !imap_parse_astring(c, &name)) {
        return false;
    }
    if (!imap_is_atom(name)) { /* no message has such a keyword */
        name = slice_str(IMAP_NO_NAME);
    }
    key->name = arena_slice_str(c->arena, name);
    return key->name != NULL || imap_parse_nomem(c);
}

static bool key_number(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    (void)s;
    (void)row;
    return imap_parse_sp(c) && imap_parse_number63(c, &key->number);
}

static bool key_date(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    int64_t day_s;
    (void)s;
    if (!imap_parse_sp(c) || !imap_parse_date(c, &day_s)) {
        return false;
    }
    switch (row->days) {
    case DAYS_ON:
        key->from_s = day_s;
        key->to_s = day_s + DAY_S;
        break;
    case DAYS_BEFORE:
        key->from_s = INT64_MIN;
        key->to_s = day_s;
        break;
    case DAYS_SINCE:
        key->from_s = day_s;
        key->to_s = INT64_MAX;
        break;
    }
    return true;
}

/* Keeps a copy of the ref. */
static bool add_ref(struct imap_cursor *c, struct imap_search *s, struct imap_search_ref ref)
{
    ref.next = s->refs;
    s->refs = arena_dup(c->arena, &ref, sizeof(ref));
    return s->refs != NULL || imap_parse_nomem(c);
}

/* "NOT UID 1, 2" would be read as two keys, and would find a message that the client wants to exclude. */
static bool parse_key_set(struct imap_cursor *c, struct imap_set *out)
{
    if (!imap_parse_set(c, out)) {
        return false;
    }
    struct imap_cursor ahead = *c;
    if (c->p[-1] == ',' && imap_take_sp(&ahead) && (imap_is_digit(imap_peek(&ahead)) || imap_peek(&ahead) == '*')) {
        return imap_parse_fail(c, "A sequence set must not contain spaces");
    }
    return true;
}

static bool add_set(struct imap_cursor *c, struct imap_search *s, Pb__SearchKey *key, enum imap_search_kind kind)
{
    struct imap_search_ref ref = {.key = key, .kind = kind};
    if (kind != IMAP_SEARCH_RECENT && !parse_key_set(c, &ref.set)) {
        return false;
    }
    s->needs_view = true;
    s->has_numbers = s->has_numbers || (kind == IMAP_SEARCH_SEQS && !ref.set.saved);
    return add_ref(c, s, ref);
}

/* ("OLDER" / "YOUNGER") SP nz-number (RFC 5032) */
static bool key_age(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    struct imap_search_ref ref = {.key = key, .kind = IMAP_SEARCH_YOUNGER};
    if (row->days == DAYS_BEFORE) {
        ref.kind = IMAP_SEARCH_OLDER;
    }
    return imap_parse_sp(c) && imap_parse_nz_number(c, &ref.age_s) && add_ref(c, s, ref);
}

static bool key_uid(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    (void)row;
    return imap_parse_sp(c) && add_set(c, s, key, IMAP_SEARCH_UIDS);
}

static bool key_recent(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    (void)row;
    return add_set(c, s, key, IMAP_SEARCH_RECENT);
}

/* NEW = RECENT UNSEEN */
static bool key_new(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    Pb__SearchKey *children[2] = {new_key(c, PB__SEARCH_KEY__OP__UIDS), NULL};
    (void)row;
    if (children[0] == NULL || !add_set(c, s, children[0], IMAP_SEARCH_RECENT)) {
        return false;
    }
    children[1] = new_key(c, PB__SEARCH_KEY__OP__FLAGS);
    if (children[1] == NULL) {
        return false;
    }
    children[1]->flags_clear = FLAG_SEEN;
    return set_children(c, key, children, 2);
}

/* search-modsequence = "MODSEQ" [SP entry-name SP entry-type-req] SP mod-sequence-valzer (RFC 7162, 3.1.5) */
static bool key_modseq(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    struct slice name;
    (void)row;
    if (!imap_parse_sp(c)) {
        return false;
    }
    struct imap_cursor ahead = *c;
    if (imap_parse_astring(&ahead, &name) && (name.n == 0 || !imap_is_digit(name.p[0]))) {
        *c = ahead;
        if (!imap_parse_sp(c)) {
            return false;
        }
        if (!imap_take_option(c, "all") && !imap_take_option(c, "priv") && !imap_take_option(c, "shared")) {
            return imap_parse_fail(c, "Unknown metadata type");
        }
        if (!imap_parse_sp(c)) {
            return false;
        }
    }
    s->has_modseq = true;
    return imap_parse_number63(c, &key->number);
}

static bool key_objectid(struct imap_cursor *c, struct imap_search *s, const struct key_row *row, Pb__SearchKey *key)
{
    struct u128 id;
    bool known;
    (void)s;
    if (!imap_parse_sp(c) || !imap_parse_objectid(c, row->op == PB__SEARCH_KEY__OP__EMAILID ? 'M' : 'T', &id, &known)) {
        return false;
    }
    key->objectid.data = arena_dup(c->arena, id.b, sizeof(id.b)); /* zeros match nothing */
    key->objectid.len = sizeof(id.b);
    return key->objectid.data != NULL || imap_parse_nomem(c);
}

#define OP(name) PB__SEARCH_KEY__OP__##name

static char header_from[] = "From";
static char header_to[] = "To";
static char header_cc[] = "Cc";
static char header_bcc[] = "Bcc";
static char header_subject[] = "Subject";

static const struct key_row rows[] = {
    {"ALL", key_plain, OP(ALL)},
    {"ANSWERED", key_plain, OP(FLAGS), .set = FLAG_ANSWERED},
    {"BCC", key_text, OP(ADDRESS), .header = header_bcc},
    {"BEFORE", key_date, OP(INTERNAL), .days = DAYS_BEFORE},
    {"BODY", key_text, OP(BODY)},
    {"CC", key_text, OP(ADDRESS), .header = header_cc},
    {"DELETED", key_plain, OP(FLAGS), .set = FLAG_DELETED},
    {"DRAFT", key_plain, OP(FLAGS), .set = FLAG_DRAFT},
    {"EMAILID", key_objectid, OP(EMAILID)},
    {"FLAGGED", key_plain, OP(FLAGS), .set = FLAG_FLAGGED},
    {"FROM", key_text, OP(ADDRESS), .header = header_from},
    {"HEADER", key_header, OP(HEADER)},
    {"KEYWORD", key_keyword, OP(KEYWORD)},
    {"LARGER", key_number, OP(LARGER)},
    {"MODSEQ", key_modseq, OP(MODSEQ)},
    {"NEW", key_new, OP(AND)},
    {"OLD", key_recent, OP(UIDS), .negate = true},
    {"OLDER", key_age, OP(INTERNAL), .days = DAYS_BEFORE},
    {"ON", key_date, OP(INTERNAL)},
    {"RECENT", key_recent, OP(UIDS)},
    {"SAVEDATESUPPORTED", key_plain, OP(ALL)},
    {"SAVEDBEFORE", key_date, OP(SAVED), .days = DAYS_BEFORE},
    {"SAVEDON", key_date, OP(SAVED)},
    {"SAVEDSINCE", key_date, OP(SAVED), .days = DAYS_SINCE},
    {"SEEN", key_plain, OP(FLAGS), .set = FLAG_SEEN},
    {"SENTBEFORE", key_date, OP(SENT), .days = DAYS_BEFORE},
    {"SENTON", key_date, OP(SENT)},
    {"SENTSINCE", key_date, OP(SENT), .days = DAYS_SINCE},
    {"SINCE", key_date, OP(INTERNAL), .days = DAYS_SINCE},
    {"SMALLER", key_number, OP(SMALLER)},
    {"SUBJECT", key_text, OP(HEADER), .header = header_subject},
    {"TEXT", key_text, OP(TEXT)},
    {"THREADID", key_objectid, OP(THREADID)},
    {"TO", key_text, OP(ADDRESS), .header = header_to},
    {"UID", key_uid, OP(UIDS)},
    {"UNANSWERED", key_plain, OP(FLAGS), .clear = FLAG_ANSWERED},
    {"UNDELETED", key_plain, OP(FLAGS), .clear = FLAG_DELETED},
    {"UNDRAFT", key_plain, OP(FLAGS), .clear = FLAG_DRAFT},
    {"UNFLAGGED", key_plain, OP(FLAGS), .clear = FLAG_FLAGGED},
    {"UNKEYWORD", key_keyword, OP(KEYWORD), .negate = true},
    {"UNSEEN", key_plain, OP(FLAGS), .clear = FLAG_SEEN},
    {"YOUNGER", key_age, OP(INTERNAL), .days = DAYS_SINCE},
};

static const struct key_row *find_row(struct slice name)
{
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_ieq_str(name, rows[i].name)) {
            return &rows[i];
        }
    }
    return NULL;
}

static bool parse_named(struct imap_cursor *c, struct imap_search *s, Pb__SearchKey **out)
{
    struct slice name;
    if (!imap_parse_atom(c, &name)) {
        return imap_parse_fail(c, "Expected a search key");
    }
    const struct key_row *row = find_row(name);
    if (row == NULL) {
        return imap_parse_fail(c, "Unknown search key");
    }
    Pb__SearchKey *key = new_key(c, row->op);
    if (key == NULL || !row->parse(c, s, row, key)) {
        return false;
    }
    *out = row->negate ? imap_search_key_new(c, OP(NOT), &key, 1) : key;
    return *out != NULL;
}

static bool parse_seqs(struct imap_cursor *c, struct imap_search *s, Pb__SearchKey **out)
{
    Pb__SearchKey *key = new_key(c, OP(UIDS));
    *out = key;
    return key != NULL && add_set(c, s, key, IMAP_SEARCH_SEQS);
}

bool imap_parse_search_key(struct imap_cursor *c, struct imap_search *s, Pb__SearchKey **out)
{
    uint8_t ch = imap_peek(c);
    if (ch == '*' || ch == '$' || imap_is_digit(ch)) {
        return parse_seqs(c, s, out);
    }
    return parse_named(c, s, out);
}
