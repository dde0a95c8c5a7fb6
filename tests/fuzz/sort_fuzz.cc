/* What SORT and THREAD read. The input is taken as a header value, as an ENVELOPE, as rows from storage, and as
 * messages that refer to each other. Every algorithm must name each message once. */
#include <cstdlib>
#include <vector>

extern "C" {
#include "frontend/imap/sort/thread_tree.h"
#include "proto/message/field.h"
#include "proto/message/sort_text.h"
}

namespace
{

constexpr uint32_t kMessagesMax = 500;

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void read_texts(slice input)
{
    msg_sort_scratch scratch;
    uint64_t ids[MSG_SORT_REFERENCES_MAX];
    slice text;
    bool reply;
    msg_sort_scratch_init(&scratch);
    must(msg_sort_subject(&scratch, input, &text, &reply) == OK && slice_find(text, 0) == text.n);
    must(msg_sort_envelope_subject(&scratch, input, &text) != OK || slice_find(text, 0) == text.n);
    msg_fields all;
    msg_fields_read(&all, input);
    must(slice_eq(msg_sort_fields_read(input).subject, all.value[MSG_FIELD_SUBJECT]));
    must(slice_eq(msg_sort_fields_read(input).references, all.value[MSG_FIELD_REFERENCES]));
    for (msg_envelope_item item : {MSG_ENVELOPE_FROM, MSG_ENVELOPE_CC}) {
        must(msg_sort_mailbox(&scratch, input, item, &text) == OK && slice_find(text, 0) == text.n);
        must(msg_sort_display(&scratch, input, item, &text) == OK && slice_find(text, 0) == text.n);
    }
    for (size_t n = msg_sort_references(input, input, ids); n > 0; n--) {
        must(ids[n - 1] != 0);
    }
    msg_sort_scratch_fini(&scratch);
}

void check_threads(slice text, size_t n)
{
    std::vector<bool> named(kMessagesMax + 1);
    size_t count = 0;
    uint32_t number = 0;
    int depth = 0;
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] >= '0') {
            number = number * 10 + text.p[i] - '0';
            continue;
        }
        if (number != 0) {
            must(!named.at(number));
            named[number] = true;
            count++;
        }
        number = 0;
        depth += (text.p[i] == '(') - (text.p[i] == ')');
        must(depth >= 0);
    }
    must(depth == 0 && count == n);
}

enum err thread_rows(slice rows)
{
    const sort_table none = {};
    sort_table table = {};
    sort_batch batch = {};
    batch.links = true;
    must(uidset_add_range(&table.uids, 1, kMessagesMax) == OK);
    enum err e = sort_batch_add(&batch, rows, &table.uids);
    must(sort_table_merge(&none, &batch, &table) == OK);
    for (thread_algorithm algorithm : {THREAD_ORDEREDSUBJECT, THREAD_REFERENCES, THREAD_REFS}) {
        thread_request r = {algorithm, &table, &table.uids, nullptr, static_cast<uint32_t>(rows.n / 8)};
        buf text;
        buf_init(&text, 1 << 20);
        must(thread_write(&r, &text) == OK);
        check_threads(buf_slice(&text), batch.n);
        buf_fini(&text);
    }
    sort_batch_fini(&batch);
    sort_table_fini(&table);
    return e;
}

/* Each message takes a byte for its date and its number of references, one for its subject, and one for each id. */
std::vector<uint8_t> rows_from(slice input)
{
    constexpr size_t kKeyBytes = SORT_NUMBER_BYTES + SORT_UID_BYTES;
    std::vector<uint8_t> rows;
    reader in = reader_make(input);
    for (uint32_t uid = 1; uid <= kMessagesMax && reader_left(&in) > 0; uid++) {
        uint8_t first = reader_u8(&in);
        uint16_t links_bytes = static_cast<uint16_t>(SORT_LINKS_REFERENCES + first % 4 * 8);
        std::vector<uint8_t> row(SORT_ROW_HEAD_BYTES + kKeyBytes + links_bytes);
        uint8_t *links = &row[SORT_ROW_HEAD_BYTES + kKeyBytes];
        put_le16(&row[0], kKeyBytes);
        put_le16(&row[2], links_bytes);
        put_be64(&row[SORT_ROW_HEAD_BYTES], first / 8);
        put_be32(links - SORT_UID_BYTES, uid);
        links[SORT_LINKS_REPLY] = first & 4;
        for (size_t at = SORT_LINKS_SUBJECT; at < links_bytes; at += 8) {
            links[at] = reader_u8(&in);
        }
        rows.insert(rows.end(), row.begin(), row.end());
    }
    return rows;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice input = slice_make(data, size);
    std::vector<uint8_t> rows = rows_from(input);
    read_texts(input);
    (void)thread_rows(input);
    must(thread_rows(slice_make(rows.data(), rows.size())) == OK);
    return 0;
}
