#include "frontend/sieve/calls/mail_call.h"

#include "proto/base/minmax.h"

#define SELECT_STEPS 8
#define DETAIL_STEPS_PER_BYTE 4

const struct sieve_tag sieve_tags_index[] = {
    {.name = "index", .type = SIEVE_NUMBER, .extension = SIEVE_EXT_INDEX},
    {.name = "last", .extension = SIEVE_EXT_INDEX, .needs = "index"},
    {.name = NULL},
};

const struct sieve_tag sieve_tags_mime[] = {
    {.name = "mime", .extension = SIEVE_EXT_MIME},
    {.name = "anychild", .extension = SIEVE_EXT_MIME, .needs = "mime"},
    {.name = NULL},
};

/* --- the run's state --- */

static void kept_view_fini(void *state)
{
    sieve_mail_free(state);
}

enum err sieve_call_mail(struct sieve_call *call, struct sieve_mail **out)
{
    static const struct sieve_state_kind kind = {sizeof(struct sieve_mail *), kept_view_fini};
    struct sieve_mail **kept = sieve_state(call, &kind);
    TRY_ALLOC(kept);
    if (*kept == NULL) {
        TRY(sieve_mail_new(call->eval->message, call->eval->arena, &call->eval->budget, kept));
    }
    *out = *kept;
    return OK;
}

enum err sieve_call_loop(struct sieve_call *call, struct sieve_loop **out)
{
    static const struct sieve_state_kind kind = {sizeof(struct sieve_loop), NULL};
    struct sieve_loop *loop = sieve_state(call, &kind);
    TRY_ALLOC(loop);
    *out = loop;
    return OK;
}

uint32_t sieve_call_loops_around(const struct sieve_call *call)
{
    uint32_t loops = 0;
    for (const struct sieve_call *outer = call->outer; outer != NULL; outer = outer->outer) {
        loops += outer->command->block == SIEVE_LOOP;
    }
    return loops;
}

/* --- selecting fields --- */

enum err sieve_select_check(struct sieve_call *call)
{
    const struct sieve_argument *index = sieve_tag(call, "index");
    if (index != NULL && index->number == 0) {
        return sieve_fail_at(call, index, 0, "fields are counted from 1, so :index cannot be 0");
    }
    return OK;
}

/* The next field of this part with any of the names; NULL at the end. */
static enum err select_step(struct sieve_select *s, struct sieve_field **out)
{
    while (s->next == NULL && s->next_name < s->n_names) {
        TRY(sieve_mail_field(s->mail, s->part, s->names[s->next_name++], &s->next));
    }
    TRY(sieve_budget_spend(&s->call->eval->budget, SELECT_STEPS));
    *out = s->next;
    if (s->next != NULL) {
        s->next = sieve_field_next(s->next);
        s->passed++;
    }
    return OK;
}

static enum err select_part_enter(struct sieve_select *s)
{
    s->next = NULL;
    s->next_name = 0;
    s->passed = 0;
    if (s->index == NULL || s->part == s->part_end) {
        return OK;
    }
    s->wanted = s->index->number;
    if (!sieve_has_tag(s->call, "last")) {
        return OK;
    }
    struct sieve_select counting = *s;
    struct sieve_field *field;
    do {
        TRY(select_step(&counting, &field));
    } while (field != NULL);
    s->wanted = u64_minus(counting.passed + 1, s->index->number);
    return OK;
}

enum err sieve_select_begin(struct sieve_call *call, const struct slice *names, uint32_t n_names,
                            struct sieve_select *out)
{
    struct sieve_select s = {.call = call, .names = names, .n_names = n_names, .index = sieve_tag(call, "index")};
    TRY(sieve_call_mail(call, &s.mail));
    if (sieve_has_tag(call, "mime")) {
        struct sieve_loop *loop;
        TRY(sieve_call_loop(call, &loop));
        s.part = loop->part;
    }
    s.part_end = s.part + 1;
    if (sieve_has_tag(call, "anychild")) {
        TRY(sieve_mail_part_end(s.mail, s.part, &s.part_end));
    }
    TRY(select_part_enter(&s));
    *out = s;
    return OK;
}

enum err sieve_select_next(struct sieve_select *select, struct sieve_field **out)
{
    struct sieve_field *field = NULL;
    while (select->part < select->part_end) {
        if (select->index == NULL || select->passed < select->wanted) {
            TRY(select_step(select, &field));
        } else {
            field = NULL;
        }
        if (field == NULL) {
            select->part++;
            TRY(select_part_enter(select));
        } else if (select->index == NULL || select->passed == select->wanted) {
            break;
        }
    }
    *out = field;
    return OK;
}

enum err sieve_select_compare(struct sieve_call *call, sieve_field_show show, enum sieve_values values,
                              bool *out_result)
{
    struct sieve_select select;
    TRY(sieve_select_begin(call, call->positions[0].strings, call->positions[0].n_strings, &select));
    TRY(sieve_compare_begin_as(call, &call->positions[1], values));
    while (!sieve_compare_is_decided(call)) {
        struct sieve_field *field;
        TRY(sieve_select_next(&select, &field));
        if (field == NULL) {
            break;
        }
        TRY(show(call, select.mail, field));
    }
    return sieve_compare_end(call, out_result);
}

/* --- parts of addresses --- */

enum sieve_address_part sieve_call_address_part(const struct sieve_call *call)
{
    static const char *const tags[] = {
        [SIEVE_ADDRESS_LOCAL] = "localpart",
        [SIEVE_ADDRESS_DOMAIN] = "domain",
        [SIEVE_ADDRESS_USER] = "user",
        [SIEVE_ADDRESS_DETAIL] = "detail",
    };
    enum sieve_address_part part = SIEVE_ADDRESS_DETAIL;
    while (part != SIEVE_ADDRESS_ALL && !sieve_has_tag(call, tags[part])) {
        part--;
    }
    return part;
}

enum err sieve_compare_address(struct sieve_call *call, enum sieve_address_part part,
                               const struct sieve_mail_address *address)
{
    struct slice local = address->local;
    size_t separator = local.n;
    if (part == SIEVE_ADDRESS_USER || part == SIEVE_ADDRESS_DETAIL) {
        const struct sieve_host *host = call->eval->host;
        TRY(sieve_budget_spend(&call->eval->budget, DETAIL_STEPS_PER_BYTE * local.n));
        TRY(host->detail(host->user, local, address->domain, &separator));
    }
    const struct slice parts[] = {
        [SIEVE_ADDRESS_ALL] = address->all,
        [SIEVE_ADDRESS_LOCAL] = local,
        [SIEVE_ADDRESS_DOMAIN] = address->domain,
        [SIEVE_ADDRESS_USER] = slice_sub(local, 0, separator),
        [SIEVE_ADDRESS_DETAIL] = slice_sub(local, separator + 1, local.n),
    };
    TRY(sieve_budget_spend(&call->eval->budget, 2 * SELECT_STEPS + local.n / 8));
    if ((part != SIEVE_ADDRESS_ALL && !address->valid) || (part == SIEVE_ADDRESS_DETAIL && separator == local.n)) {
        return OK;
    }
    return sieve_compare_value(call, parts[part]);
}
