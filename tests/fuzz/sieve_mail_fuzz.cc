/* A message as Sieve sees it. One script looks at all of it, and must do the same however the body is split. The text
 * is also an address that a script gives, and the value of a field that it adds. */
#include <cstdint>
#include <cstdlib>
#include <string>

extern "C" {
#include "frontend/sieve/calls/mail_edit.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"
}

namespace
{

/* What it finds goes into fields, which two runs can compare. */
const char script[] = R"(
require ["body", "date", "editheader", "extracttext", "foreverypart", "index", "mime", "subaddress", "variables"];
foreverypart {
    extracttext :first 200 "text";
    addheader :last "X-Text" "${text}";
    if header :mime :matches :param ["name", "filename"] ["content-type", "content-disposition"] "?*" {
        addheader "X-Name" "${0}";
    }
    if header :mime :contenttype :matches "content-type" "*" { addheader "X-Type" "${0}"; }
    if address :mime :user :matches :index 1 :last ["from", "to", "cc"] "*" { addheader "X-User" "${0}"; }
}
if date :matches :originalzone "date" "iso8601" "*" { addheader "X-Date" "${0}"; }
if date :matches :zone "-9959" "received" "std11" "*" { addheader "X-Date" "${0}"; }
if body :content "" :contains "needle" { deleteheader "to"; }
if body :raw :contains "needle" { deleteheader "cc"; }
deleteheader :contains "subject" "e";
)";

void must(bool x)
{
    if (!x) {
        abort();
    }
}

std::string to_string(slice s)
{
    return std::string(s.p, s.p + s.n);
}

slice program()
{
    static buf compiled;
    sieve_problem problem;
    if (compiled.len == 0) {
        buf_init(&compiled, SIEVE_PROGRAM_BYTES_MAX);
        must(sieve_compile(slice_str(script), &compiled, &problem) == OK);
    }
    return buf_slice(&compiled);
}

struct Body {
    slice bytes;
    size_t piece;
};

err read_body(void *user, uint64_t offset, buf *room, slice *out)
{
    const Body *body = static_cast<const Body *>(user);
    TRY(buf_append_slice(room, slice_sub(body->bytes, offset, offset + body->piece)));
    *out = buf_slice(room);
    return OK;
}

/* Every line gets its CRLF, as in a message that was received. */
std::string header_of(slice *io_rest)
{
    std::string header;
    slice name, value, line;
    while (msg_header_next(io_rest, &name, &value, &line)) {
        header += to_string(slice_make(line.p, static_cast<size_t>(value.p + value.n - line.p))) + "\r\n";
    }
    return header;
}

/* False: a limit has ended the script. */
bool run(slice text, size_t piece, std::string *out_header)
{
    std::string header = header_of(&text);
    Body body = {slice_sub(text, slice_find(text, '\n') + 1, text.n), piece};
    sieve_message message = {slice_make(header.data(), header.size()), body.bytes.n, text.n > 0, read_body, &body, {}};
    sieve_facts facts = {
        SIEVE_AT_DELIVERY, "", "", nullptr, 0, "", "", "", "", "", "", "", 0, 0, false, "", "", "", ""};
    sieve_host host = {};
    sieve_script only = {SIEVE_PERSONAL, "main", program()};
    sieve_job job = {&only, 1, &message, &facts, &host, &sieve_limits_default};
    arena memory;
    sieve_result result;
    arena_init(&memory, SIEVE_ARENA_BYTES);
    must(sieve_run(&job, &memory, &result) == OK && result.n_actions == 1);
    must(result.failed == nullptr || text.n > 8192 || header.size() > 8192);
    *out_header = to_string(result.actions[0].header);
    arena_fini(&memory);
    return result.failed == nullptr;
}

void add_as_field(slice text)
{
    buf field;
    buf_init(&field, SIZE_MAX / 4);
    must(sieve_edit_field_write(slice_str("A"), text, &field) == OK);
    slice rest = buf_slice(&field);
    slice name, value, line;
    must(utf8_is_ascii(rest) && slice_find(rest, 0) == rest.n);
    must(msg_header_next(&rest, &name, &value, &line) && rest.n == 0);
    buf_fini(&field);
}

void give_as_address(slice text)
{
    arena memory;
    sieve_given_address given, again;
    sieve_mail_address path;
    arena_init(&memory, SIEVE_ARENA_BYTES);
    must(sieve_mail_path_parse(text, &memory, &path) != ERR_NOMEM);
    if (sieve_given_address_parse(text, &memory, &given) == OK) {
        slice address = slice_str(given.address);
        must(sieve_given_address_parse(address, &memory, &again) == OK && slice_eq_str(address, again.address));
        must(sieve_mail_path_parse(address, &memory, &path) == OK && slice_eq(path.all, address));
    }
    arena_fini(&memory);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice text = slice_make(data, size);
    std::string whole, pieces;
    if (size == 0) {
        return 0;
    }
    if (run(text, SIEVE_PIECE_BYTES, &whole) && run(text, 1 + size % 13, &pieces)) {
        must(whole == pieces);
    }
    add_as_field(text);
    give_as_address(text);
    return 0;
}
