#include "deploy/admin/verbs/webhooks/payload.h"

#include <inttypes.h>

#include "deploy/admin/verbs/json/writer.h"
#include "proto/base/calendar.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"

struct slice webhook_type_name(unsigned type)
{
    struct slice names = slice_str("webhook.test|" WEBHOOK_TYPE_CHOICES);
    for (unsigned i = 0; i < type && names.n > 0; i++) {
        (void)piece_cut(&names, '|');
    }
    return piece_cut(&names, '|');
}

const char *webhook_id_text(const uint8_t *id, char out[WEBHOOK_ID_TEXT_BYTES])
{
    memcpy(out, WEBHOOK_ID_PREFIX, sizeof(WEBHOOK_ID_PREFIX));
    hex_encode(slice_make(id, WEBHOOK_EVENT_ID_BYTES), out + strlen(WEBHOOK_ID_PREFIX));
    out[WEBHOOK_ID_TEXT_BYTES - 1] = '\0';
    return out;
}

/* A member that follows another. The empty text is null. */
static enum err text_append(struct buf *out, const char *member, const char *text)
{
    TRY(buf_printf(out, ",\"%s\":", member));
    if (text[0] == '\0') {
        return buf_append_str(out, "null");
    }
    return verb_json_string(out, slice_str(text));
}

static enum err tenant_append(struct buf *out, const Pb__WebhookTenant *tenant)
{
    if (tenant == NULL) {
        return buf_append_str(out, "null");
    }
    TRY(buf_printf(out, "{\"id\":%" PRIu64, tenant->id));
    TRY(text_append(out, "name", tenant->name));
    TRY(text_append(out, "external_id", tenant->external_id));
    return buf_append_str(out, "}");
}

/* --- the members of `data` behind the tenant --- */

static enum err user_append(const Pb__WebhookEvent *event, struct buf *out)
{
    TRY(text_append(out, "user", event->name));
    return buf_printf(out, ",\"account\":%" PRIu64, event->account);
}

static enum err rename_append(const Pb__WebhookEvent *event, struct buf *out)
{
    TRY(user_append(event, out));
    TRY(text_append(out, "previous_user", event->previous_name));
    TRY(buf_append_str(out, ",\"previous_tenant\":"));
    return tenant_append(out, event->previous_tenant);
}

static enum err domain_append(const Pb__WebhookEvent *event, struct buf *out)
{
    TRY(text_append(out, "domain", event->name));
    return buf_printf(out, ",\"pending\":%s", event->pending ? "true" : "false");
}

static enum err move_append(const Pb__WebhookEvent *event, struct buf *out)
{
    TRY(domain_append(event, out));
    TRY(buf_append_str(out, ",\"previous_tenant\":"));
    return tenant_append(out, event->previous_tenant);
}

static enum err quota_append(const Pb__WebhookEvent *event, struct buf *out)
{
    TRY(user_append(event, out));
    TRY(buf_printf(out, ",\"used_bytes\":%" PRIu64 ",\"quota_bytes\":%" PRIu64, event->used_bytes, event->quota_bytes));
    return buf_printf(out, ",\"used_messages\":%" PRIu64 ",\"quota_messages\":%" PRIu64, event->used_messages,
                      event->quota_messages);
}

static enum err hold_append(const Pb__WebhookEvent *event, struct buf *out)
{
    TRY(user_append(event, out));
    return text_append(out, "reason", event->reason);
}

static const char *status_name(Pb__WebhookStatus status)
{
    if (status == PB__WEBHOOK_STATUS__STATUS_OK) {
        return "ok";
    }
    return status == PB__WEBHOOK_STATUS__STATUS_WARNING ? "warning" : "critical";
}

static enum err health_append(const Pb__WebhookEvent *event, struct buf *out)
{
    TRY(text_append(out, "status", status_name(event->status)));
    TRY(text_append(out, "previous_status", status_name(event->previous_status)));
    TRY(buf_append_str(out, ",\"findings\":["));
    for (size_t i = 0; i < event->n_findings; i++) {
        TRY(buf_append_str(out, i > 0 ? "," : ""));
        TRY(verb_json_string(out, slice_str(event->findings[i])));
    }
    return buf_append_str(out, "]");
}

static enum err (*const data_append[WEBHOOK_TYPES])(const Pb__WebhookEvent *event, struct buf *out) = {
    [PB__WEBHOOK_EVENT__TYPE__USER_CREATED] = user_append,
    [PB__WEBHOOK_EVENT__TYPE__USER_REMOVED] = user_append,
    [PB__WEBHOOK_EVENT__TYPE__USER_RENAMED] = rename_append,
    [PB__WEBHOOK_EVENT__TYPE__DOMAIN_CREATED] = domain_append,
    [PB__WEBHOOK_EVENT__TYPE__DOMAIN_REMOVED] = domain_append,
    [PB__WEBHOOK_EVENT__TYPE__DOMAIN_MOVED] = move_append,
    [PB__WEBHOOK_EVENT__TYPE__DOMAIN_PROVEN] = domain_append,
    [PB__WEBHOOK_EVENT__TYPE__QUOTA_EXCEEDED] = quota_append,
    [PB__WEBHOOK_EVENT__TYPE__ACCOUNT_HELD] = hold_append,
    [PB__WEBHOOK_EVENT__TYPE__HEALTH_CHANGED] = health_append,
};

enum err webhook_payload(const Pb__WebhookEvent *event, struct buf *out)
{
    const uint64_t ms = webhook_event_ms(event);
    char id[WEBHOOK_ID_TEXT_BYTES];
    char time[CALENDAR_TEXT_BYTES];
    TRY(buf_printf(out, "{\"id\":\"%s\",\"type\":", webhook_id_text(event->id.data, id)));
    TRY(verb_json_string(out, webhook_type_name(event->type)));
    TRY(buf_printf(out, ",\"timestamp\":\"%s.%03uZ\",\"data\":{\"tenant\":",
                   calendar_format((int64_t)(ms / 1000), "%Y-%m-%dT%H:%M:%S", time, sizeof(time)),
                   (unsigned)(ms % 1000)));
    TRY(tenant_append(out, event->tenant));
    if ((unsigned)event->type < WEBHOOK_TYPES && data_append[event->type] != NULL) {
        TRY(data_append[event->type](event, out));
    }
    return buf_append_str(out, "}}");
}
