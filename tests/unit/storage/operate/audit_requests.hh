/* Requests that store audit lines. */
#pragma once

#include <string>

extern "C" {
#include "proto/schema/audit.pb-c.h"
#include "proto/schema/queue_admin.pb-c.h"
}

namespace audit_requests
{

inline std::string bytes_of(const ProtobufCMessage *m)
{
    std::string s(protobuf_c_message_get_packed_size(m), '\0');
    protobuf_c_message_pack(m, reinterpret_cast<uint8_t *>(s.data()));
    return s;
}

/* One change and its owner. */
struct Words {
    std::string subject;
    std::string domain;
    Pb__AuditScope scope = PB__AUDIT_SCOPE__INIT;
    Pb__AuditChange change = PB__AUDIT_CHANGE__INIT;
    Pb__AuditChange *changes = &change;
    Pb__Audit audit = PB__AUDIT__INIT;

    Words(const std::string &subject_, uint64_t tenant, const std::string &domain_, uint64_t generation = 1)
        : subject(subject_), domain(domain_)
    {
        scope.tenant = tenant;
        scope.domain = domain.data();
        scope.generation = generation;
        change.subject = subject.data();
        change.scope = &scope;
    }
    Words(const Words &) = delete;

    /* What stands in front of a write. */
    std::string prefix(uint64_t keep_bytes = 0)
    {
        Pb__Audit words = audit;
        Pb__AuditPrefix prefix = PB__AUDIT_PREFIX__INIT;
        Pb__AuditPrefixed front = PB__AUDIT_PREFIXED__INIT;
        words.changes = &changes;
        words.n_changes = 1;
        prefix.audit = &words;
        prefix.keep_bytes = keep_bytes;
        front.prefix = &prefix;
        return bytes_of(&front.base);
    }

    /* An OpAuditAdd. Several that are joined are one. */
    std::string add(uint64_t ms, uint64_t keep_bytes = 0)
    {
        uint8_t request[16] = {1};
        Pb__AuditLine line = PB__AUDIT_LINE__INIT;
        Pb__AuditLine *lines = &line;
        Pb__OpAuditAdd op = PB__OP_AUDIT_ADD__INIT;
        line.ms = ms;
        line.request = {sizeof(request), request};
        line.audit = &audit;
        line.change = &change;
        op.lines = &lines;
        op.n_lines = 1;
        op.keep_bytes = keep_bytes;
        return bytes_of(&op.base);
    }
};

inline std::string drop_request(uint64_t before_ms, uint64_t before_position)
{
    Pb__OpAuditDrop op = PB__OP_AUDIT_DROP__INIT;
    op.before_ms = before_ms;
    op.before_position = before_position;
    return bytes_of(&op.base);
}

inline std::string refusal_request(std::string recipient)
{
    char *recipients = recipient.data();
    Pb__TraceEvent event = PB__TRACE_EVENT__INIT;
    Pb__TraceEvent *events = &event;
    Pb__OpTraceAdd op = PB__OP_TRACE_ADD__INIT;
    event.kind = PB__TRACE_EVENT__KIND__REFUSED;
    event.recipients = &recipients;
    event.n_recipients = 1;
    op.events = &events;
    op.n_events = 1;
    return bytes_of(&op.base);
}

} // namespace audit_requests
