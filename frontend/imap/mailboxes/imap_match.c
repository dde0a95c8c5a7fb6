#include "frontend/imap/mailboxes/imap_match.h"

#include "frontend/net/fiber.h"

#define NONE SIZE_MAX
#define STEPS_PER_YIELD 4096 /* some microseconds */

/* Text between wildcards is matched as early as it fits, which leaves the most room for the rest. So only the last
 * wildcard of each kind may have to match more: first the "%", up to the end of its component, then the "*". */
struct matcher {
    struct slice pattern;
    struct slice name;
    size_t p; /* everything before it matches everything before n */
    size_t n;
    size_t star;    /* position in the pattern behind its last "*"; NONE */
    size_t star_n;  /* position in the name up to which that "*" matches */
    size_t percent; /* the same two for the last "%" behind that "*" */
    size_t percent_n;
    bool percent_crossed; /* there is a separator between star_n and the place where the "%" began */
    bool crossed;         /* there is one between star_n and n */
    bool inbox;           /* the name is INBOX or below it: its first 5 letters are compared without case */
};

static bool take_wildcard(struct matcher *m)
{
    uint8_t c = m->p < m->pattern.n ? m->pattern.p[m->p] : 0;
    if (c == '*') {
        m->star = ++m->p;
        m->star_n = m->n;
        m->percent = NONE;
        m->crossed = false;
    } else if (c == '%') {
        m->percent = ++m->p;
        m->percent_n = m->n;
        m->percent_crossed = m->crossed;
    }
    return c == '*' || c == '%';
}

static bool take_letter(struct matcher *m)
{
    if (m->p == m->pattern.n) {
        return false;
    }
    uint8_t p = m->pattern.p[m->p];
    uint8_t c = m->name.p[m->n];
    if (p != c && !(m->inbox && m->n < 5 && ascii_lower(p) == ascii_lower(c))) {
        return false;
    }
    m->crossed = m->crossed || c == '/';
    m->p++;
    m->n++;
    return true;
}

/* Lets the last wildcard that can match one more letter do so. */
static bool widen(struct matcher *m)
{
    if (m->percent != NONE && m->name.p[m->percent_n] != '/') {
        m->n = ++m->percent_n;
        m->p = m->percent;
        m->crossed = m->percent_crossed;
        return true;
    }
    if (m->star == NONE) {
        return false;
    }
    /* If "%" failed within a component, it fails from each start in that component. */
    m->star_n = m->percent != NONE && !m->percent_crossed ? m->percent_n + 1 : m->star_n + 1;
    m->n = m->star_n;
    m->p = m->star;
    m->percent = NONE;
    m->crossed = false;
    return true;
}

static bool is_inbox(struct slice name)
{
    return name.n >= 5 && slice_ieq_str(slice_sub(name, 0, 5), "INBOX") && (name.n == 5 || name.p[5] == '/');
}

bool imap_match(struct slice pattern, struct slice name, uint64_t *io_left)
{
    struct matcher m = {.pattern = pattern, .name = name, .star = NONE, .percent = NONE, .inbox = is_inbox(name)};
    bool possible = pattern.n <= IMAP_PATTERN_BYTES_MAX;
    while (possible && *io_left > 0) {
        if (--*io_left % STEPS_PER_YIELD == 0) {
            fiber_yield();
        }
        if (take_wildcard(&m)) {
            continue;
        }
        if (m.n == name.n) {
            return m.p == pattern.n;
        }
        possible = take_letter(&m) || widen(&m);
    }
    return false;
}
