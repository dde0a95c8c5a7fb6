#include "deploy/admin/readers/protocols/imap_response.h"

#include "frontend/backend/folders.h"
#include "frontend/imap_syntax/imap_date.h"
#include "frontend/imap_syntax/response_list.h"
#include "proto/mail/flags.h"

#define RIGHTS_MAX 10000 /* lines of one ACL */
#define FIELDS_BEFORE_OCTETS 6

static const struct imap_limits response_limits = {.depth_max = 20};

/* --- words and values --- */

/* Takes spaces, of which servers write more than the grammar has. False: no value follows. */
static bool value_follows(struct imap_cursor *c)
{
    while (imap_take(c, ' ')) {
    }
    return c->p < c->end && *c->p != ')';
}

static bool list_opens(struct imap_cursor *c)
{
    return value_follows(c) && imap_take(c, '(');
}

/* An atom, a flag or a number. It is empty in front of a parenthesis. */
static struct slice bare_word(struct imap_cursor *c)
{
    const uint8_t *from = c->p;
    while (c->p < c->end && *c->p != ' ' && *c->p != '(' && *c->p != ')') {
        c->p++;
    }
    return slice_make(from, (size_t)(c->p - from));
}

static bool string_follows(const struct imap_cursor *c)
{
    return imap_peek(c) == '"' || imap_peek(c) == '{';
}

/* An astring. Servers also leave names without quotes that would need them. */
static bool loose_astring(struct imap_cursor *c, struct slice *out)
{
    if (value_follows(c) && string_follows(c)) {
        return imap_parse_string(c, out);
    }
    *out = bare_word(c);
    return out->n > 0;
}

static bool skip_value(struct imap_cursor *c);

/* Skips the rest of a list, with its ")". */
static bool skip_to_close(struct imap_cursor *c)
{
    while (value_follows(c)) {
        if (!skip_value(c)) {
            return false;
        }
    }
    return imap_take(c, ')');
}

static bool skip_value(struct imap_cursor *c)
{
    struct slice ignored;
    if (!list_opens(c)) {
        return loose_astring(c, &ignored);
    }
    if (!imap_parse_enter(c) || !skip_to_close(c)) {
        return false;
    }
    imap_parse_leave(c);
    return true;
}

/* DQUOTE QUOTED-CHAR DQUOTE / nil */
static bool separator_parse(struct imap_cursor *c, char *out)
{
    struct slice text;
    if (!value_follows(c) || !imap_parse_nstring(c, &text) || text.n > 1) {
        return false;
    }
    *out = '\0';
    if (text.n == 1) {
        *out = (char)text.p[0];
    }
    return true;
}

/* --- responses about folders --- */

static bool count_parse(struct imap_cursor *c, struct slice name, struct imap_counts *io)
{
    (void)value_follows(c);
    if (slice_ieq_str(name, "MESSAGES")) {
        return imap_parse_number(c, &io->messages);
    }
    if (slice_ieq_str(name, "UIDVALIDITY")) {
        return imap_parse_number(c, &io->uidvalidity);
    }
    if (slice_ieq_str(name, "UIDNEXT")) {
        return imap_parse_number(c, &io->uidnext);
    }
    if (slice_ieq_str(name, "HIGHESTMODSEQ")) {
        return imap_parse_number63(c, &io->highestmodseq);
    }
    return skip_value(c);
}

static bool rest_parse(struct imap_cursor *c, struct imap_response *r)
{
    (void)value_follows(c);
    r->text = slice_make(c->p, (size_t)(c->end - c->p));
    return true;
}

/* resp-text = ["[" resp-text-code "]" SP] text */
static bool ok_parse(struct imap_cursor *c, struct imap_response *r)
{
    if (!rest_parse(c, r) || !imap_take(c, '[')) {
        return true;
    }
    struct slice code = bare_word(c);
    return !slice_iamong(code, "UIDVALIDITY UIDNEXT HIGHESTMODSEQ ") || count_parse(c, code, &r->counts);
}

/* "STATUS" SP mailbox SP "(" [status-att-list] ")" */
static bool status_response_parse(struct imap_cursor *c, struct imap_response *r)
{
    if (!loose_astring(c, &r->mailbox) || !list_opens(c)) {
        return false;
    }
    while (value_follows(c)) {
        if (!count_parse(c, bare_word(c), &r->counts)) {
            return false;
        }
    }
    return imap_take(c, ')') && !value_follows(c); /* or that list was a part of the name */
}

/* mailbox-list = "(" [mbx-list-flags] ")" SP (DQUOTE QUOTED-CHAR DQUOTE / nil) SP mailbox [SP mbox-list-extended] */
static bool list_response_parse(struct imap_cursor *c, struct imap_response *r)
{
    if (!list_opens(c)) {
        return false;
    }
    while (value_follows(c) && imap_peek(c) != '(') {
        struct slice attribute = bare_word(c);
        r->listed.noselect = r->listed.noselect || slice_iamong(attribute, "\\Noselect \\NonExistent ");
        r->listed.has_children = r->listed.has_children || slice_ieq_str(attribute, "\\HasChildren");
        if (r->listed.special_use == SPECIAL_USE_NONE && attribute.p[0] == '\\') {
            r->listed.special_use = folders_use_of(slice_sub(attribute, 1, attribute.n));
        }
    }
    if (!imap_take(c, ')') || !separator_parse(c, &r->listed.separator)) {
        return false;
    }
    const struct slice rest = slice_make(c->p, (size_t)(c->end - c->p));
    if (memchr(rest.p, '"', rest.n) == NULL && memchr(rest.p, '{', rest.n) == NULL) {
        r->listed.unquoted_bytes = rest.n;
    }
    return response_list_name_parse(c, &r->mailbox);
}

/* Namespace = nil / "(" 1*("(" string SP (DQUOTE QUOTED-CHAR DQUOTE / nil) *(Namespace-Response-Extension) ")") ")" */
static bool namespaces_parse(struct imap_cursor *c, enum imap_namespace_kind kind, struct imap_response *r)
{
    if (!list_opens(c)) {
        return imap_take_word(c, "NIL");
    }
    while (r->n < IMAP_NAMESPACES_MAX && list_opens(c)) {
        struct imap_namespace *n = &r->namespaces[r->n++];
        n->kind = kind;
        if (!loose_astring(c, &n->prefix) || !separator_parse(c, &n->separator) || !skip_to_close(c)) {
            return false;
        }
    }
    return imap_take(c, ')');
}

static bool namespace_response_parse(struct imap_cursor *c, struct imap_response *r)
{
    r->namespaces = arena_calloc(c->arena, IMAP_NAMESPACES_MAX, sizeof(*r->namespaces));
    return r->namespaces != NULL && namespaces_parse(c, IMAP_NAMESPACE_PERSONAL, r) &&
           namespaces_parse(c, IMAP_NAMESPACE_OTHER_USERS, r) && namespaces_parse(c, IMAP_NAMESPACE_PUBLIC, r);
}

/* A NUL would cut an identifier down to somebody else's. */
static bool acl_word_parse(struct imap_cursor *c, const char **out)
{
    struct slice word;
    if (!loose_astring(c, &word) || slice_find(word, 0) < word.n) {
        return false;
    }
    *out = arena_slice_str(c->arena, word);
    return *out != NULL;
}

/* acl-data = "ACL" SP mailbox *(SP identifier SP rights) */
static bool acl_response_parse(struct imap_cursor *c, struct imap_response *r)
{
    r->rights = arena_alloc(c->arena, RIGHTS_MAX * sizeof(*r->rights));
    if (r->rights == NULL || !loose_astring(c, &r->mailbox)) {
        return false;
    }
    while (r->n < RIGHTS_MAX && value_follows(c)) {
        struct reader_right *right = &r->rights[r->n++];
        if (!acl_word_parse(c, &right->identifier) || !acl_word_parse(c, &right->letters)) {
            return false;
        }
    }
    return imap_parse_end(c);
}

/* --- FETCH --- */

/* 0 for \Recent, and for what RFC 3501 does not have. */
static uint8_t fetched_flag_bit(struct slice flag)
{
    static const struct {
        const char *name;
        uint8_t bit;
    } flags[] = {{"\\Answered", FLAG_ANSWERED},
                 {"\\Flagged", FLAG_FLAGGED},
                 {"\\Deleted", FLAG_DELETED},
                 {"\\Seen", FLAG_SEEN},
                 {"\\Draft", FLAG_DRAFT}};
    for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
        if (slice_ieq_str(flag, flags[i].name)) {
            return flags[i].bit;
        }
    }
    return 0;
}

static bool is_whole_atom(struct slice word)
{
    for (size_t i = 0; i < word.n; i++) {
        if (!imap_is_atom_char(word.p[i])) {
            return false;
        }
    }
    return true;
}

/* "(" [flag-fetch *(SP flag-fetch)] ")" */
static bool fetched_flags_parse(struct imap_cursor *c, struct imap_fetched *f)
{
    size_t n = 0;
    char *keywords = arena_alloc(c->arena, slice_find(slice_make(c->p, (size_t)(c->end - c->p)), ')') + 1);
    if (keywords == NULL || !list_opens(c)) {
        return false;
    }
    while (value_follows(c) && imap_peek(c) != '(') {
        struct slice flag = bare_word(c);
        if (flag.p[0] == '\\') {
            f->message.flags |= fetched_flag_bit(flag);
        } else if (is_whole_atom(flag)) {
            memcpy(keywords + n, flag.p, flag.n);
            n += flag.n;
            keywords[n++] = ' ';
        } else {
            f->lost_keyword = true;
        }
    }
    if (n > 0) {
        keywords[n - 1] = '\0';
        f->message.keywords = keywords;
    }
    return imap_take(c, ')');
}

static bool fetched_date_parse(struct imap_cursor *c, int64_t *out_s)
{
    struct imap_cursor date = *c;
    if (!imap_parse_date_time(&date, out_s)) {
        *out_s = 0;
    }
    return skip_value(c);
}

/* body-type-1part begins: media-type SP media-subtype SP body-fld-param SP body-fld-id SP body-fld-desc SP body-fld-enc
 * SP body-fld-octets. A multipart begins with a list. */
static bool fetched_structure_parse(struct imap_cursor *c, uint32_t *out_text_size)
{
    struct imap_cursor fields = *c;
    bool found = list_opens(&fields) && string_follows(&fields);
    for (int i = 0; i < FIELDS_BEFORE_OCTETS && found; i++) {
        found = skip_value(&fields);
    }
    if (!found || !value_follows(&fields) || !imap_parse_number(&fields, out_text_size)) {
        *out_text_size = 0;
    }
    return skip_value(c);
}

static bool fetched_value_parse(struct imap_cursor *c, struct slice name, struct imap_fetched *f)
{
    if (slice_ieq_str(name, "UID")) {
        f->items |= FETCHED_UID;
        return imap_parse_nz_number(c, &f->message.uid);
    }
    if (slice_ieq_str(name, "FLAGS")) {
        f->items |= FETCHED_FLAGS;
        return fetched_flags_parse(c, f);
    }
    if (slice_ieq_str(name, "RFC822.SIZE")) {
        f->items |= FETCHED_SIZE;
        return imap_parse_number(c, &f->message.size);
    }
    if (slice_ieq_str(name, "INTERNALDATE")) {
        f->items |= FETCHED_DATE;
        return fetched_date_parse(c, &f->message.internal_s);
    }
    if (slice_ieq_str(name, "SAVEDATE")) {
        return fetched_date_parse(c, &f->message.saved_s);
    }
    if (slice_ieq_str(name, "BODYSTRUCTURE")) {
        return fetched_structure_parse(c, &f->text_size);
    }
    if (slice_ieq_str(name, "BODY[]")) {
        f->items = (f->items & ~(unsigned)(FETCHED_HEADER | FETCHED_PARTIAL)) | FETCHED_BODY;
        return imap_parse_string(c, &f->octets);
    }
    if (slice_ieq_str(name, "BODY[HEADER]") && (f->items & (FETCHED_BODY | FETCHED_PARTIAL)) == 0) {
        f->items |= FETCHED_HEADER;
        return imap_parse_string(c, &f->octets);
    }
    if (slice_istarts_with(name, "BODY[]<") && (f->items & (FETCHED_BODY | FETCHED_HEADER)) == 0 &&
        slice_u64(slice_sub(name, strlen("BODY[]<"), name.n - 1), &f->origin) == OK) {
        f->items |= FETCHED_PARTIAL;
        return imap_parse_string(c, &f->octets);
    }
    return skip_value(c);
}

/* msg-att = "(" (msg-att-dynamic / msg-att-static) *(SP (msg-att-dynamic / msg-att-static)) ")" */
static bool fetch_response_parse(struct imap_cursor *c, struct imap_response *r)
{
    if (!list_opens(c)) {
        return false;
    }
    while (value_follows(c)) {
        struct slice name = bare_word(c);
        if (!value_follows(c) || !(imap_take_word(c, "NIL") || fetched_value_parse(c, name, &r->fetched))) {
            return false;
        }
    }
    return imap_take(c, ')') && !value_follows(c) && imap_parse_end(c);
}

/* --- any response --- */

enum response_start { START_TAG = 1, START_STAR = 2, START_NUMBER = 4 };

static const struct response_form {
    const char *word;
    unsigned starts; /* what may stand in front of the word */
    enum imap_response_kind kind;
    bool (*parse)(struct imap_cursor *c, struct imap_response *r);
} forms[] = {
    {"FETCH", START_NUMBER, IMAP_RESPONSE_FETCH, fetch_response_parse},
    {"EXISTS", START_NUMBER, IMAP_RESPONSE_EXISTS, rest_parse},
    {"EXPUNGE", START_NUMBER, IMAP_RESPONSE_EXPUNGE, rest_parse},
    {"OK", START_TAG | START_STAR, IMAP_RESPONSE_OK, ok_parse},
    {"NO", START_TAG | START_STAR, IMAP_RESPONSE_REFUSED, rest_parse},
    {"BAD", START_TAG | START_STAR, IMAP_RESPONSE_REFUSED, rest_parse},
    {"BYE", START_STAR, IMAP_RESPONSE_BYE, rest_parse},
    {"CAPABILITY", START_STAR, IMAP_RESPONSE_CAPABILITY, rest_parse},
    {"NAMESPACE", START_STAR, IMAP_RESPONSE_NAMESPACE, namespace_response_parse},
    {"LIST", START_STAR, IMAP_RESPONSE_LIST, list_response_parse},
    {"LSUB", START_STAR, IMAP_RESPONSE_LIST, list_response_parse},
    {"STATUS", START_STAR, IMAP_RESPONSE_STATUS, status_response_parse},
    {"ACL", START_STAR, IMAP_RESPONSE_ACL, acl_response_parse},
};

static bool response_start_parse(struct imap_cursor *c, struct imap_response *r, enum response_start *out)
{
    *out = START_STAR;
    if (!imap_take(c, '*')) {
        *out = START_TAG;
        return imap_parse_tag(c, &r->tag);
    }
    if (value_follows(c) && imap_is_digit(imap_peek(c))) {
        *out = START_NUMBER;
        return imap_parse_number(c, &r->number);
    }
    return true;
}

static bool any_response_parse(struct imap_cursor *c, struct imap_response *r)
{
    enum response_start start;
    if (!response_start_parse(c, r, &start) || !value_follows(c)) {
        return false;
    }
    struct slice word = bare_word(c);
    for (const struct response_form *f = forms; f < forms + sizeof(forms) / sizeof(forms[0]); f++) {
        if (slice_ieq_str(word, f->word)) {
            r->kind = f->kind;
            return (f->starts & start) != 0 && f->parse(c, r);
        }
    }
    return start != START_TAG;
}

enum err imap_response_parse(struct slice text, struct arena *arena, struct imap_response *out)
{
    struct imap_cursor c;
    struct imap_response r = {.kind = IMAP_RESPONSE_OTHER};
    imap_cursor_init(&c, text, arena, &response_limits);
    if (!any_response_parse(&c, &r)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    *out = r;
    return OK;
}
