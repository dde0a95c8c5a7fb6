#include "tests/unit/storage/operate/audit_requests.hh"

namespace audit_requests
{

std::string bytes_of(const ProtobufCMessage *m)
{
    std::string s(protobuf_c_message_get_packed_size(m), '\0');
    protobuf_c_message_pack(m, reinterpret_cast<uint8_t *>(s.data()));
    return s;
}

Words::Words(const std::string &subject_, uint64_t tenant, const std::string &domain_, uint64_t generation)
    : subject(subject_), domain(domain_)
{
    scope.tenant = tenant;
    scope.domain = domain.data();
    scope.generation = generation;
    change.subject = subject.data();
    change.scope = &scope;
}

std::string Words::prefix(uint64_t keep_bytes)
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

std::string Words::add(uint64_t ms, uint64_t keep_bytes)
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

std::string drop_request(uint64_t before_ms, uint64_t before_position)
{
    Pb__OpAuditDrop op = PB__OP_AUDIT_DROP__INIT;
    op.before_ms = before_ms;
    op.before_position = before_position;
    return bytes_of(&op.base);
}

std::string refusal_request(std::string recipient)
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
