/* Requests that store audit lines. */
#pragma once

#include <string>

extern "C" {
#include "proto/schema/audit.pb-c.h"
#include "proto/schema/queue_admin.pb-c.h"
}

namespace audit_requests
{

std::string bytes_of(const ProtobufCMessage *m);

/* One change and its owner. */
struct Words {
    std::string subject;
    std::string domain;
    Pb__AuditScope scope = PB__AUDIT_SCOPE__INIT;
    Pb__AuditChange change = PB__AUDIT_CHANGE__INIT;
    Pb__AuditChange *changes = &change;
    Pb__Audit audit = PB__AUDIT__INIT;

    Words(const std::string &subject_, uint64_t tenant, const std::string &domain_, uint64_t generation = 1);
    Words(const Words &) = delete;

    /* What stands in front of a write. */
    std::string prefix(uint64_t keep_bytes = 0);

    /* An OpAuditAdd. Several that are joined are one. */
    std::string add(uint64_t ms, uint64_t keep_bytes = 0);
};

std::string drop_request(uint64_t before_ms, uint64_t before_position);
std::string refusal_request(std::string recipient);

} // namespace audit_requests
