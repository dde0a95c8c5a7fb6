#include "frontend/imap/notify/imap_notify_spec.h"

#define COUNT_EVENTS (IMAP_NOTIFY_NEW | IMAP_NOTIFY_EXPUNGE)
#define MESSAGE_EVENTS (COUNT_EVENTS | IMAP_NOTIFY_FLAGS | IMAP_NOTIFY_ANNOTATION)

extern const struct imap_fetch_item imap_fetch_uid;

static unsigned event_named(struct slice name)
{
    static const struct {
        const char *name;
        unsigned bit;
    } events[] = {
        {"MessageNew", IMAP_NOTIFY_NEW},
        {"MessageExpunge", IMAP_NOTIFY_EXPUNGE},
        {"FlagChange", IMAP_NOTIFY_FLAGS},
        {"AnnotationChange", IMAP_NOTIFY_ANNOTATION},
        {"MailboxName", IMAP_NOTIFY_NAME},
        {"SubscriptionChange", IMAP_NOTIFY_SUBSCRIPTION},
        {"MailboxMetadataChange", IMAP_NOTIFY_METADATA},
        {"ServerMetadataChange", IMAP_NOTIFY_SERVER_METADATA},
    };
    for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++) {
        if (slice_ieq_str(name, events[i].name)) {
            return events[i].bit;
        }
    }
    return IMAP_NOTIFY_UNKNOWN;
}

static bool is_for_selected(const struct imap_notify_group *g)
{
    return g->filter.kind == IMAP_FILTER_SELECTED || g->filter.kind == IMAP_FILTER_SELECTED_DELAYED;
}

/* "(" fetch-att *(SP fetch-att) ")". The responses always have the UID, and a notification never sets \Seen. */
static bool parse_attributes(struct imap_cursor *c, const struct imap_notify_group *g, struct imap_notify_spec *spec)
{
    if (!is_for_selected(g) || spec->fetch != NULL) {
        return imap_parse_fail(c, "Only the selected mailbox has FETCH attributes, and only one list of them");
    }
    spec->fetch = arena_zalloc(c->arena, sizeof(*spec->fetch));
    if (spec->fetch == NULL) {
        return imap_parse_nomem(c);
    }
    if (!imap_fetch_add(c, spec->fetch, &imap_fetch_uid) || !imap_parse_fetch_items(c, spec->fetch)) {
        return false;
    }
    spec->fetch->sets_seen = false;
    return true;
}

/* events = "(" event *(SP event) ")" / "NONE"; MessageNew may have attributes behind it. */
static bool parse_events(struct imap_cursor *c, struct imap_notify_group *g, struct imap_notify_spec *spec)
{
    if (imap_take_word(c, "NONE")) {
        return true;
    }
    if (!imap_parse_open(c)) {
        return false;
    }
    unsigned event = 0;
    do {
        struct slice name;
        if (event == IMAP_NOTIFY_NEW && imap_peek(c) == '(') {
            if (!parse_attributes(c, g, spec)) {
                return false;
            }
        } else if (imap_parse_atom(c, &name)) {
            event = event_named(name);
            g->events |= event;
        } else {
            return false;
        }
    } while (imap_take_sp(c));
    return imap_parse_close(c);
}

/* RFC 5465, 5 and 6.1 */
static bool check_group(struct imap_cursor *c, const struct imap_notify_group *g, const struct imap_notify_spec *spec)
{
    if (g->filter.kind == IMAP_FILTER_SUBTREE_ONE) {
        return imap_parse_fail(c, "Unknown mailbox filter");
    }
    if ((g->events & MESSAGE_EVENTS) != 0 && (g->events & COUNT_EVENTS) != COUNT_EVENTS) {
        return imap_parse_fail(c, "Events of messages need both MessageNew and MessageExpunge");
    }
    if (is_for_selected(g) && spec->has_selected) {
        return imap_parse_fail(c, "Only one group can be for the selected mailbox");
    }
    if (is_for_selected(g) && (g->events & ~(MESSAGE_EVENTS | IMAP_NOTIFY_UNKNOWN)) != 0) {
        return imap_parse_fail(c, "The selected mailbox has only events of messages");
    }
    return true;
}

/* event-group = "(" filter-mailboxes SP events ")" */
static bool parse_group(struct imap_cursor *c, struct imap_notify_spec *spec)
{
    struct imap_notify_group *g = arena_zalloc(c->arena, sizeof(*g));
    if (g == NULL) {
        return imap_parse_nomem(c);
    }
    if (!imap_parse_open(c) || !imap_parse_mailbox_filter(c, &g->filter) || !imap_parse_sp(c) ||
        !parse_events(c, g, spec) || !imap_parse_close(c) || !check_group(c, g, spec)) {
        return false;
    }
    spec->events |= g->events;
    if (is_for_selected(g)) {
        spec->has_selected = true;
        spec->delayed = g->filter.kind == IMAP_FILTER_SELECTED_DELAYED;
        spec->selected = g->events;
    } else if (g->events != 0) {
        spec->cost += 1 + g->filter.n_names;
        g->next = spec->others;
        spec->others = g;
    }
    return true;
}

/* notify = "NOTIFY" SP ("NONE" / "SET" [SP "STATUS"] SP event-group *(SP event-group)) */
bool imap_parse_notify(struct imap_cursor *c, struct imap_notify_spec *out)
{
    *out = (struct imap_notify_spec){.text = slice_make(c->p, (size_t)(c->end - c->p))};
    if (!imap_parse_sp(c)) {
        return false;
    }
    if (imap_take_word(c, "NONE")) {
        return imap_parse_end(c);
    }
    if (!imap_take_word(c, "SET") || !imap_take_sp(c)) {
        return imap_parse_fail(c, "Expected NONE, or SET and groups of events");
    }
    out->status = imap_take_word(c, "STATUS");
    if (out->status && !imap_parse_sp(c)) {
        return false;
    }
    do {
        if (!parse_group(c, out)) {
            return false;
        }
    } while (imap_take_sp(c));
    return imap_parse_end(c);
}

unsigned imap_notify_events(const struct imap_notify_spec *spec, const char *name, bool own, bool subscribed)
{
    unsigned events = 0;
    for (const struct imap_notify_group *g = spec->others; g != NULL; g = g->next) {
        if (imap_mailbox_filter_has(&g->filter, name, own, subscribed)) {
            events |= g->events;
        }
    }
    return events;
}

static bool names_one_below(const struct imap_mailbox_filter *f, const char *name)
{
    size_t n = strlen(name);
    for (size_t i = 0; i < f->n_names; i++) {
        if (strncmp(f->names[i], name, n) == 0 && f->names[i][n] == '/') {
            return true;
        }
    }
    return false;
}

unsigned imap_notify_events_below(const struct imap_notify_spec *spec, const char *name, bool subscribed)
{
    unsigned events = 0;
    for (const struct imap_notify_group *g = spec->others; g != NULL; g = g->next) {
        if ((subscribed && g->filter.kind == IMAP_FILTER_SUBSCRIBED) || names_one_below(&g->filter, name)) {
            events |= g->events;
        }
    }
    return events;
}
