#include "frontend/verify/dkim/signatures.h"

#include "frontend/verify/dkim/arc.h"
#include "frontend/verify/dkim/dkim_choice.h"
#include "proto/base/scope.h"

struct signatures {
    struct dkim_signature *dkim;
    uint32_t n_dkim;
    struct arc arc;
    struct dkim_body bodies[DKIM_FORMS];
    bool wanted[DKIM_FORMS];
};

static void want_bodies(struct signatures *s, const struct dkim_signature *list, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        enum dkim_form form = list[i].body_form;
        if (dkim_signature_undecided(&list[i])) {
            s->wanted[form] = true;
            dkim_body_init(&s->bodies[form], form, DKIM_LINES_CRLF);
        }
    }
}

static enum err begin_dkim(struct signatures *s, struct dkim_header *header, struct resolver *dns, struct arena *arena)
{
    struct dkim_choice choice;
    TRY(dkim_choice_make(header->text, &choice));
    s->dkim = arena_calloc(arena, choice.n, sizeof(*s->dkim));
    TRY_ALLOC(s->dkim);
    for (; s->n_dkim < choice.n; s->n_dkim++) {
        TRY(dkim_signature_read(&choice.fields[s->n_dkim], header, arena, &s->dkim[s->n_dkim]));
        dkim_check_prefetch(&s->dkim[s->n_dkim], dns);
        fiber_yield();
    }
    return OK;
}

/* The header is hashed here, so that its table is not held while the client or DNS is waited for. */
enum err signatures_begin(struct resolver *dns, struct slice header, struct arena *arena, struct signatures **out)
{
    SCOPED(dkim_header_fini) struct dkim_header fields = {.text = header};
    struct signatures *s = arena_zalloc(arena, sizeof(*s));
    TRY_ALLOC(s);
    TRY(begin_dkim(s, &fields, dns, arena));
    TRY(arc_begin(&s->arc, &fields, dns, arena));
    want_bodies(s, s->dkim, s->n_dkim);
    want_bodies(s, s->arc.readings, s->arc.n_readings);
    *out = s;
    return OK;
}

void signatures_write(struct signatures *s, struct slice body)
{
    for (size_t form = 0; form < DKIM_FORMS; form++) {
        if (s->wanted[form]) {
            dkim_body_write(&s->bodies[form], body);
        }
    }
}

void signatures_finish(struct signatures *s, struct resolver *dns, int64_t now_s, struct verdicts *v)
{
    for (size_t form = 0; form < DKIM_FORMS; form++) {
        if (s->wanted[form]) {
            dkim_body_finish(&s->bodies[form]);
        }
    }
    for (uint32_t i = 0; i < s->n_dkim; i++) {
        dkim_check_message(&s->dkim[i], s->bodies, dns, now_s);
        v->dkim.list[i] = s->dkim[i].result;
    }
    v->dkim.n = s->n_dkim;
    arc_finish(&s->arc, s->bodies, dns, now_s);
    v->arc = s->arc.result;
}
