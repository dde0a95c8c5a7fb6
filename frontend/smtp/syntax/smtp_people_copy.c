#include "frontend/smtp/syntax/smtp_people_copy.h"

#include "proto/message/message.h"

enum err smtp_people_copy_init(struct smtp_people_copy *c, struct slice header)
{
    static const char *const names[SMTP_PEOPLE_NAMES] = {
        [SMTP_PEOPLE_FROM] = "From", [SMTP_PEOPLE_SENDER] = "Sender", [SMTP_PEOPLE_RESENT_FROM] = "Resent-From"};
    struct slice name, value, field;
    for (size_t i = 0; i < SMTP_PEOPLE_NAMES; i++) {
        buf_init(&c->fields[i], header.n);
    }
    while (msg_header_next(&header, &name, &value, &field)) {
        for (size_t i = 0; i < SMTP_PEOPLE_NAMES; i++) {
            if (slice_ieq_str(name, names[i])) {
                TRY(buf_append_slice(&c->fields[i], field));
            }
        }
    }
    return OK;
}

void smtp_people_copy_fini(struct smtp_people_copy *c)
{
    for (size_t i = 0; i < SMTP_PEOPLE_NAMES; i++) {
        buf_fini(&c->fields[i]);
    }
}

bool smtp_people_copy_equal(const struct smtp_people_copy *a, const struct smtp_people_copy *b)
{
    for (size_t i = 0; i < SMTP_PEOPLE_NAMES; i++) {
        if (!slice_eq(buf_slice(&a->fields[i]), buf_slice(&b->fields[i]))) {
            return false;
        }
    }
    return true;
}

struct smtp_head_people smtp_people_copy_fields(const struct smtp_people_copy *c)
{
    return (struct smtp_head_people){.from = buf_slice(&c->fields[SMTP_PEOPLE_FROM]),
                                     .sender = buf_slice(&c->fields[SMTP_PEOPLE_SENDER]),
                                     .resent_from = buf_slice(&c->fields[SMTP_PEOPLE_RESENT_FROM])};
}
