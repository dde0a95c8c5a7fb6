#include "proto/message/author.h"

#include "proto/message/message.h"

enum angle { ANGLE_NONE, ANGLE_OPEN, ANGLE_CLOSED };

/* One element of the list. Its words are taken for an address until a "<" or ":" shows that they were a name. */
struct element {
    struct slice in;
    size_t at;
    enum angle angle;
    char *address;
    size_t n;
    size_t domain; /* where it begins in the address; 0: there was no "@" */
    bool spaced;   /* white space or a comment came last */
    bool broken;   /* the words make no address */
};

static void element_forget_name(struct element *e)
{
    e->n = 0;
    e->domain = 0;
    e->broken = false;
}

static bool is_joint(uint8_t c)
{
    return c == '.' || c == '@';
}

static void element_add(struct element *e, uint8_t c)
{
    bool second_word = e->spaced && e->n > 0 && !is_joint(c) && !is_joint((uint8_t)e->address[e->n - 1]);
    e->spaced = false;
    if (second_word || c < ' ' || e->n == MSG_AUTHOR_BYTES - 1) {
        e->broken = true;
    }
    if (e->n < MSG_AUTHOR_BYTES - 1) {
        e->address[e->n++] = (char)c;
    }
}

/* Behind the "(". Comments nest. */
static bool element_skip_comment(struct element *e)
{
    size_t depth = 1;
    while (depth > 0 && e->at < e->in.n) {
        uint8_t c = e->in.p[e->at++];
        if (c == '\\') {
            e->at++;
        } else if (c == '(') {
            depth++;
        } else if (c == ')') {
            depth--;
        }
    }
    return depth == 0;
}

/* Behind the opening quote. */
static bool element_add_quoted(struct element *e)
{
    while (e->at < e->in.n) {
        uint8_t c = e->in.p[e->at++];
        if (c == '"') {
            return true;
        }
        if (c == '\\' && e->at < e->in.n) {
            c = e->in.p[e->at++];
        }
        element_add(e, c);
    }
    return false;
}

/* False: the field cannot be read. */
static bool element_take(struct element *e, uint8_t c)
{
    enum angle before = e->angle;
    if (c == '(' || c == ' ' || c == '\t' || c == '\r' || c == '\n') {
        e->spaced = true;
        return c != '(' || element_skip_comment(e);
    }
    if (before == ANGLE_CLOSED) {
        return false;
    }
    if (c == '"') {
        return element_add_quoted(e);
    }
    if (c == '<') {
        element_forget_name(e);
        e->angle = ANGLE_OPEN;
        return before == ANGLE_NONE;
    }
    if (c == '>') {
        e->angle = ANGLE_CLOSED;
        return before == ANGLE_OPEN;
    }
    if (c == ':' && before == ANGLE_NONE && e->domain == 0) { /* a group begins */
        element_forget_name(e);
        return true;
    }
    element_add(e, c);
    if (c == '@') {
        e->broken = e->broken || e->domain != 0;
        e->domain = e->n;
    }
    return true;
}

/* Up to and with the delimiter. */
static bool element_read(struct element *e)
{
    while (e->at < e->in.n) {
        uint8_t c = e->in.p[e->at++];
        if (c == ',' || c == ';') {
            break;
        }
        if (!element_take(e, c)) {
            return false;
        }
    }
    return e->angle != ANGLE_OPEN && slice_find(slice_sub(e->in, 0, e->at), 0) == e->at;
}

enum err msg_author_next(struct slice *io_rest, char out[MSG_AUTHOR_BYTES])
{
    while (io_rest->n > 0) {
        struct element e = {.in = *io_rest, .address = out};
        if (!element_read(&e)) {
            return ERR_INVAL;
        }
        *io_rest = slice_sub(e.in, e.at, e.in.n);
        if (e.domain == 0) {
            continue;
        }
        if (e.broken || e.domain == 1 ||
            !domain_name_valid(slice_make(out + e.domain, e.n - e.domain), DOMAIN_SMTP_OR_LITERAL)) {
            return ERR_INVAL;
        }
        out[e.n] = '\0';
        return OK;
    }
    return ERR_NOTFOUND;
}

enum err msg_authors_next(struct msg_authors *a)
{
    struct slice name;
    struct slice line;
    for (;;) {
        enum err e = msg_author_next(&a->value, a->address);
        if (e != ERR_NOTFOUND || !msg_header_next(&a->fields, &name, &a->value, &line)) {
            return e;
        }
    }
}
