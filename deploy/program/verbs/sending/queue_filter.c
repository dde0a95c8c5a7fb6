/* The options that select queued mail. A value that cannot be read is refused, since a filter that is left out selects
 * more. */
#include <stdio.h>
#include <stdlib.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/ctl/ctl_text.h"
#include "deploy/program/local_time.h"
#include "proto/base/minmax.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"
#include "proto/rpc/queue.h"

#define SITE_DIGITS 16

const char *verb_queue_state_name(Pb__QueueItem__State state)
{
    static const char *const names[VERB_QUEUE_STATES] = {"unknown", "ready", "waiting", "sending", "held", "notice"};
    return names[(unsigned)state < VERB_QUEUE_STATES ? state : 0];
}

static bool refuse_option(const char *what, const char *problem)
{
    fprintf(stderr, "pillarbox ctl: %s: %s\n", what, problem);
    return false;
}

static bool from_option(const char *what, char *value, Pb__QueueFilter *f)
{
    f->from = value + mail_address_is_whole_domain(value);
    if (mail_address_has_at(slice_str(f->from))) {
        return old_address_check(what, value, false);
    }
    return old_domain_check(what, f->from);
}

static bool to_option(const char *what, char *value, Pb__QueueFilter *f)
{
    f->to = value;
    return (mail_address_has_at(slice_str(value)) && !mail_address_is_whole_domain(value)) ||
           refuse_option(what, "--to takes an address, and --domain a domain");
}

static bool domain_option(const char *what, char *value, Pb__QueueFilter *f)
{
    f->domain = value;
    return old_domain_check(what, value);
}

static bool site_option(const char *what, char *value, Pb__QueueFilter *f)
{
    if (strlen(value) == SITE_DIGITS && strspn(value, "0123456789abcdef") == SITE_DIGITS) {
        f->site = strtoull(value, NULL, 16);
    } else if (value[0] != '\0') {
        f->site = queue_site_of(slice_str(value));
    }
    return f->site != 0 || refuse_option(what, "--site takes a site's name, or its number as `queue show` prints it");
}

static bool state_option(const char *what, char *value, Pb__QueueFilter *f)
{
    for (f->state = PB__QUEUE_ITEM__STATE__READY; f->state < VERB_QUEUE_STATES; f->state++) {
        if (slice_ieq_str(slice_str(value), verb_queue_state_name(f->state))) {
            return true;
        }
    }
    return refuse_option(what, "--state takes ready, waiting, sending, held or notice");
}

static bool before_option(const char *what, char *value, Pb__QueueFilter *f)
{
    uint64_t ms;
    if (!old_time_option(what, value, &ms)) {
        return false;
    }
    if (f->accepted_before_ms == 0 || ms < f->accepted_before_ms) {
        f->accepted_before_ms = u64_max(ms, 1); /* 0 would mean any time */
    }
    return true;
}

static bool options_read(const char *what, int argc, char **argv, Pb__QueueFilter *f)
{
    static const struct {
        const char *name;
        bool (*read)(const char *what, char *value, Pb__QueueFilter *f);
    } options[] = {
        {"--from", from_option},
        {"--to", to_option},
        {"--domain", domain_option},
        {"--site", site_option},
        {"--state", state_option},
        {"--older", before_option},
        {"--accepted-before", before_option},
    };
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        const char *value = ctl_option(&argc, argv, options[i].name);
        if (value != NULL && !options[i].read(what, (char *)(uintptr_t)value, f)) {
            return false;
        }
    }
    if (argc == 0) {
        return true;
    }
    f->id = argv[0];
    if (argc > 1 || f->id[0] == '\0' || f->id[0] == '-') {
        return false;
    }
    return !mail_address_has_at(slice_str(f->id)) || refuse_option(what, "an address needs --from or --to before it");
}

/* Our domains as the directory spells them, and other domains as DNS does. */
static enum err domains_spell(struct verb *v, Pb__QueueFilter *f)
{
    const char *from = f->from;
    const char *domain = f->domain;
    if (from[0] != '\0' && strpbrk(from, "@<") == NULL) {
        enum err e = verb_domain_find(v, f->from, &from);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
    }
    if (domain[0] != '\0') {
        TRY(verb_domain_new(v, f->domain, &domain));
    }
    if (domain[0] == '\0' && f->domain[0] != '\0') { /* IDNA drops invisible characters */
        return ERR_INVAL;
    }
    f->from = (char *)(uintptr_t)from;
    f->domain = (char *)(uintptr_t)domain;
    return OK;
}

int verb_queue_filter(struct verb *v, const char *what, int argc, char **argv, Pb__QueueFilter *out)
{
    pb__queue_filter__init(out);
    if (!options_read(what, argc, argv, out)) {
        return CTL_USAGE;
    }
    enum err e = domains_spell(v, out);
    if (e != OK) {
        return old_fail(what, "", e);
    }
    return 0;
}

bool verb_queue_filter_is_empty(const Pb__QueueFilter *f)
{
    return pb__queue_filter__get_packed_size(f) == 0;
}

bool verb_queue_reason(const char *what, int *argc, char **argv, const char **io_reason)
{
    const char *reason = ctl_option(argc, argv, "--reason");
    if (reason == NULL) {
        return true;
    }
    enum utf8_stop stop;
    size_t bytes = utf8_valid_bytes(slice_str(reason), &stop);
    if (stop != UTF8_END || bytes == 0 || reason[0] == '-' || bytes > QUEUE_REPLY_BYTES_MAX ||
        !verb_printable(reason)) {
        return refuse_option(what, "--reason takes one line of up to 500 bytes of UTF-8");
    }
    *io_reason = reason;
    return true;
}
