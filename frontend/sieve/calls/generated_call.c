#include "frontend/sieve/calls/generated_call.h"

#include "proto/message/lex.h"
#include "proto/message/message.h"

const struct sieve_tag generated_tags[] = {
    {.name = "from", .type = SIEVE_STRING},
    {.name = "fcc", .type = SIEVE_STRING, .extension = SIEVE_EXT_FCC},
    {.name = NULL},
};

static enum err parse_from_tag(struct sieve_call *call, struct arena *arena, struct sieve_given_address *out)
{
    const struct sieve_argument *from = sieve_tag(call, "from");
    enum err e = sieve_given_address_parse(from->text, arena, out);
    if (e == ERR_INVAL) {
        return sieve_fail_at(call, from, 0, ":from is not a mail address: \"%.*s\"", SIEVE_SHOWN(from->text));
    }
    return e;
}

static enum err check_fcc(struct sieve_call *call)
{
    if (sieve_has_tag(call, "fcc")) {
        return sieve_copy_check(call, sieve_tag(call, "fcc"));
    }
    for (const struct sieve_tag *tag = sieve_tags_copy; tag->name != NULL; tag++) {
        if (sieve_has_tag(call, tag->name)) {
            return sieve_fail_at(call, sieve_tag(call, tag->name), 0, ":%s needs :fcc", tag->name);
        }
    }
    return OK;
}

enum err generated_call_check(struct sieve_call *call)
{
    const struct sieve_argument *from = sieve_tag(call, "from");
    struct sieve_given_address author;
    if (from != NULL && sieve_is_constant(from, 0)) {
        TRY(parse_from_tag(call, call->scratch, &author));
    }
    return check_fcc(call);
}

struct slice generated_call_text(const struct sieve_call *call, const char *tag)
{
    if (!sieve_has_tag(call, tag)) {
        return slice_str("");
    }
    return sieve_tag(call, tag)->text;
}

enum err generated_call_may_use(struct sieve_call *call, struct slice address, bool *out_may)
{
    const struct sieve_host *host = call->eval->host;
    enum err e = OK;
    if (!slice_ieq_str(address, call->eval->facts->owner)) {
        e = host->identity(host->user, address);
    }
    *out_may = e != ERR_NOTFOUND;
    if (*out_may) {
        return e;
    }
    return OK;
}

/* Its address is NULL if `usual` is none. */
static enum err find_requested_author(struct sieve_call *call, struct slice usual, struct sieve_given_address *out)
{
    if (sieve_has_tag(call, "from")) {
        return parse_from_tag(call, call->eval->arena, out);
    }
    enum err e = sieve_given_address_parse(usual, call->eval->arena, out);
    if (e == ERR_INVAL) {
        *out = (struct sieve_given_address){.address = NULL};
        return OK;
    }
    return e;
}

enum err generated_call_author(struct sieve_call *call, struct slice usual, struct sieve_given_address *out)
{
    struct sieve_given_address author, owner;
    bool may = false;
    TRY(find_requested_author(call, usual, &author));
    if (author.address != NULL) {
        TRY(generated_call_may_use(call, slice_str(author.address), &may));
    }
    if (!may) {
        enum err e = sieve_given_address_parse(slice_str(call->eval->facts->owner), call->eval->arena, &owner);
        if (e == ERR_INVAL) {
            return sieve_fail(call, "the account has no address to send from");
        }
        TRY(e);
        sieve_trace(call, "the message is sent from %s, since the owner may not send from another address here",
                    owner.address);
        author.address = owner.address;
    }
    *out = author;
    return OK;
}

bool generated_is_auto_submitted(struct slice header)
{
    struct slice name, value, line;
    while (msg_header_next(&header, &name, &value, &line)) {
        struct msg_lex lex = msg_lex_make(value);
        if (!slice_ieq_str(name, "Auto-Submitted")) {
            continue;
        }
        msg_lex_skip_cfws(&lex);
        if (!slice_ieq_str(msg_lex_token(&lex), "no")) {
            return true;
        }
    }
    return false;
}

enum err generated_call_send(struct sieve_call *call, struct sieve_generated generated, const struct buf *text)
{
    struct arena *arena = call->eval->arena;
    TRY(sieve_charge(call, text->len * GENERATED_STEPS_PER_BYTE));
    TRY(generated_keep(text, arena, &generated));
    if (sieve_has_tag(call, "fcc")) {
        generated.fcc = arena_zalloc(arena, sizeof(*generated.fcc));
        TRY_ALLOC(generated.fcc);
        TRY(sieve_copy_read(call, sieve_tag(call, "fcc"), generated.fcc));
    }
    return sieve_action_add(call, &(struct sieve_action){.kind = SIEVE_ACTION_GENERATED, .generated = generated});
}
