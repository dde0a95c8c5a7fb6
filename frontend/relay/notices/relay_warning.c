#include "frontend/relay/notices/relay_warning.h"

#include <inttypes.h>

#include "frontend/backend/settings.h"
#include "frontend/backend/upload.h"
#include "frontend/mail/system_message.h"
#include "frontend/mail/upload_whole.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define MESSAGE_BYTES_MAX (256 * RELAY_WARNING_BYTES_MAX) /* a text of nothing but placeholders fits */
#define ARENA_BYTES_MAX (1024 * 1024)

static const char nearly_full_text[] = "Your mailbox is nearly full\n"
                                       "The mailbox of %{user} is %{percent} % full: it holds %{usage}.\n\n"
                                       "When it is full, new mail will be refused.\n"
                                       "Please delete mail that you no longer need, and empty the Trash folder.\n";

static const char full_text[] = "Your mailbox is full\n"
                                "The mailbox of %{user} is full: it holds %{usage}.\n\n"
                                "New mail is refused until there is room.\n"
                                "Please delete mail that you no longer need, and empty the Trash folder.\n";

static const char held_text[] =
    "Your outgoing mail is held\n"
    "Mail from %{user} to other servers is held, because a sending limit was reached:\n\n"
    "    %{reason}\n\n"
    "It will not leave until your postmaster releases it, nor will mail that you send meanwhile.\n"
    "Please ask your postmaster, and do not send it again. Mail that is held for too long comes back to you.\n\n"
    "If you have not sent that much, somebody else may know your password. Change it at once.\n";

struct warning {
    const struct relay_config *config;
    const Pb__QueueWork *notice;
    const Pb__ReadAccountResult *account;
    const Pb__Brand *brand; /* may be NULL */
};

static struct slice template_of(const struct warning *w)
{
    Pb__QueueAction action = w->notice->parcel->action;
    if (action == PB__QUEUE_ACTION__ACTION_WARN_HELD) {
        return slice_str(held_text);
    }
    if (action == PB__QUEUE_ACTION__ACTION_WARN_FULL) {
        return w->config->full_text.n > 0 ? w->config->full_text : slice_str(full_text);
    }
    return w->config->warn_text.n > 0 ? w->config->warn_text : slice_str(nearly_full_text);
}

/* --- placeholders --- */

static uint64_t percent_of(uint64_t used, uint64_t limit)
{
    return limit == 0 ? 0 : used * 100 / limit;
}

static bool messages_are_scarcer(const Pb__ReadAccountResult *a)
{
    return percent_of(a->used_messages, a->quota_messages) > percent_of(a->used_bytes, a->quota_bytes);
}

static enum err put_size(struct buf *out, uint64_t bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    size_t unit = 0;
    for (; bytes >= 1024 * 1024 && unit + 1 < sizeof(units) / sizeof(units[0]); unit++) {
        bytes /= 1024;
    }
    return buf_printf(out, "%" PRIu64 ".%" PRIu64 " %s", bytes / 1024, bytes % 1024 * 10 / 1024, units[unit]);
}

static enum err put_usage(struct buf *out, const Pb__ReadAccountResult *a)
{
    if (messages_are_scarcer(a)) {
        return buf_printf(out, "%" PRIu64 " / %" PRIu64 " messages", a->used_messages, a->quota_messages);
    }
    TRY(put_size(out, a->used_bytes));
    TRY(buf_append_str(out, " / "));
    return put_size(out, a->quota_bytes);
}

static bool take_placeholder(struct slice *io_text, const char *placeholder)
{
    if (!slice_istarts_with(*io_text, placeholder)) {
        return false;
    }
    *io_text = slice_sub(*io_text, strlen(placeholder), io_text->n);
    return true;
}

/* Takes a placeholder, or else one byte. */
static enum err expand_next(const struct warning *w, struct slice *io_text, struct buf *out)
{
    const Pb__ReadAccountResult *a = w->account;
    const Pb__QueueReply *reply = w->notice->parcel->reply;
    if (take_placeholder(io_text, "%{user}")) {
        return buf_append_str(out, a->name);
    }
    if (take_placeholder(io_text, "%{percent}")) {
        return buf_printf(
            out, "%" PRIu64,
            u64_max(percent_of(a->used_bytes, a->quota_bytes), percent_of(a->used_messages, a->quota_messages)));
    }
    if (take_placeholder(io_text, "%{usage}")) {
        return put_usage(out, a);
    }
    if (reply != NULL && take_placeholder(io_text, "%{reason}")) {
        return buf_append_str(out, reply->text);
    }
    TRY(buf_append_u8(out, io_text->p[0]));
    *io_text = slice_sub(*io_text, 1, io_text->n);
    return OK;
}

/* --- the message --- */

static enum err write_message(const struct warning *w, struct buf *out)
{
    SCOPED_BUF(text, MESSAGE_BYTES_MAX);
    for (struct slice rest = template_of(w); rest.n > 0;) {
        TRY(expand_next(w, &rest, &text));
    }
    const struct system_message m = {.brand = w->brand,
                                     .from_local = "MAILER-DAEMON",
                                     .from_domain = w->config->hostname,
                                     .to = w->account->name,
                                     .id = w->notice->message->id,
                                     .date_s = clock_wall_s(clock_system())};
    TRY(buf_append_str(out, "Return-Path: <>\r\n"));
    return system_message_write(&m, &text, out);
}

static enum err store_message(const struct warning *w, struct slice message, struct arena *arena)
{
    const struct upload_commit_shard commit_shard = {
        .shard = {w->notice->shard}, .account = {w->notice->ref->account}, .stays = true};
    Pb__Recipient user = PB__RECIPIENT__INIT;
    Pb__OpSend op = PB__OP_SEND__INIT;
    const struct upload_request req = UPLOAD_REQUEST(send, op, NULL);
    user.account = commit_shard.account.v;
    user.address = w->account->name;
    op.id = w->notice->message->id;
    op.recipients = (Pb__Recipient *[]){&user};
    op.n_recipients = 1;
    op.settles = (Pb__QueueRef *[]){w->notice->ref};
    op.n_settles = 1;
    return upload_whole(w->config->backend, &commit_shard, message, &req, arena);
}

enum err relay_warning_deliver(const struct relay_config *config, const Pb__QueueWork *notice)
{
    struct account_ref user = {.id = {notice->ref->account}, .shard = {notice->shard}};
    Pb__ReadAccount read = PB__READ_ACCOUNT__INIT;
    SCOPED_ARENA(arena, ARENA_BYTES_MAX);
    SCOPED_BUF(message, MESSAGE_BYTES_MAX);
    const Pb__ReadAccountResult *result = NULL;
    SCOPED_REPLY(reply);
    read.account = user.id.v;
    TRY(backend_account_call(config->backend, &user, rpc_account(&read, &result), slice_str(""), &arena, &reply));
    struct warning w = {.config = config, .notice = notice, .account = result};
    w.brand = settings_brand(config->backend, w.account->name, &arena);
    TRY(write_message(&w, &message));
    return store_message(&w, buf_slice(&message), &arena);
}
