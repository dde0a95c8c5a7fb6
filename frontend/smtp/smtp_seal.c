#include "frontend/smtp/smtp_seal.h"

#include "frontend/sign/dkim.h"
#include "frontend/smtp/smtp_path.h"
#include "frontend/verify/verdict.h"
#include "proto/base/log.h"

static void log_unsealed(const struct smtp_session *s, const char *tenant, enum err err)
{
    log_warn("smtp.not_sealed", "a message is forwarded without an ARC set", LOG_STR("id", s->envelope.id),
             LOG_STR("alias", tenant), LOG_STR("ip", conn_peer_ip(s->conn)), LOG_ERR(err));
}

struct dkim_message *smtp_seal_begin(const struct smtp_session *s, const struct verdicts *v)
{
    struct dkim_message *m = NULL;
    if (s->envelope.n_mails == 0 || v == NULL || !v->arc.sealable || s->cfg->signer == NULL) {
        return NULL;
    }
    enum err err = dkim_message_new_forward(s->cfg->signer, &m);
    if (err != OK) {
        log_unsealed(s, "", err);
    }
    return m;
}

static enum err append_set(const struct smtp_send_content *content, const char *tenant, size_t *io_room,
                           struct buf *prefix)
{
    struct slice set;
    TRY(dkim_message_seal(content->sealer, smtp_path_domain(tenant), &content->verdicts->arc, content->results, &set));
    if (set.n > *io_room) {
        return ERR_LIMIT;
    }
    *io_room -= set.n;
    return buf_append_slice(prefix, set);
}

void smtp_seal_append(const struct smtp_session *s, const struct smtp_send_content *content, const char *tenant,
                      size_t *io_room, struct buf *prefix)
{
    if (content->sealer == NULL) {
        return;
    }
    enum err err = append_set(content, tenant, io_room, prefix);
    if (err != OK) {
        log_unsealed(s, tenant, err);
    }
}
