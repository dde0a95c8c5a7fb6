#include "frontend/mail/source_envelope.h"

#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define ADDRESS_BYTES_MAX 2048

bool source_envelope_takes_name(const char *login_name, const struct detail_delimiters *delimiters)
{
    const struct mail_address parts = mail_address_split_str(login_name);
    return mail_local_is_dot_string(parts.local) && slice_find(parts.local, DETAIL_USUAL_DELIMITER) == parts.local.n &&
           detail_find_first(delimiters, parts.local) == parts.local.n &&
           (!parts.has_at || mail_address_valid(slice_str(login_name), MAIL_ADDRESS_REMOTE));
}

static enum err recipient_write(struct mail_address user, struct slice detail, struct buf *out)
{
    SCOPED_BUF(local, ADDRESS_BYTES_MAX);
    TRY(buf_append_slice(&local, user.local));
    if (mail_local_is_dot_string(slice_sub(detail, 1, detail.n)) && utf8_is_ascii(detail)) {
        TRY(buf_append_slice(&local, detail));
    }
    if (!user.has_at) {
        return buf_append_slice(out, buf_slice(&local));
    }
    return mail_address_write(buf_slice(&local), user.domain, MAIL_QUOTE_KEEP_DOTS, out);
}

enum err source_envelope_init(struct source_envelope *e, const Pb__QueueMessage *queued, const char *user,
                              const char *detail, struct arena *arena)
{
    SCOPED_BUF(recipient, ADDRESS_BYTES_MAX);
    TRY(recipient_write(mail_address_split_str(user), slice_str(detail), &recipient));
    *e = (struct source_envelope){.info = PB__QUEUE_MESSAGE__INIT, .rcpt = PB__QUEUE_RCPT__INIT, .rcpts = {&e->rcpt}};
    e->info.reverse_path = queued->reverse_path;
    e->info.prefix = queued->prefix;
    e->rcpt.address = arena_slice_str(arena, buf_slice(&recipient));
    TRY_ALLOC(e->rcpt.address);
    return OK;
}
