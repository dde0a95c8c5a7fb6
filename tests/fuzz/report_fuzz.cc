/* Reports: any bytes as a rua tag give addresses that are safe in a header, and as a count's text they stay text. */
#include <algorithm>
#include <cstdlib>
#include <string>

extern "C" {
#include "frontend/report/report.h"
#include "frontend/report/report_address.h"
#include "proto/base/scope.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

void use_as_uris(slice text)
{
    SCOPED_ARENA(memory, 16 << 20);
    report_addresses to = {};
    must(report_addresses_parse(text, &memory, &to) == OK);
    for (size_t i = 0; i < to.n; i++) {
        std::string address = to.list[i];
        must(std::count(address.begin(), address.end(), '@') == 1);
        must(std::all_of(address.begin(), address.end(), [](char c) { return c > ' ' && !strchr("<>,;:\"\\()", c); }));
    }
}

/* How many tags the XML has. Jansson refuses what is no UTF-8. */
long write_with(std::string text)
{
    const report_author by = {"r@a.test", "a.test", text.c_str()};
    Pb__DmarcPolicy policy = PB__DMARC_POLICY__INIT;
    Pb__Report head = PB__REPORT__INIT;
    Pb__DmarcRow row = PB__DMARC_ROW__INIT, *rows[] = {&row};
    Pb__TlsCount count = PB__TLS_COUNT__INIT, *counts[] = {&count};
    const report r = {&head, rows, 1, counts, 1};
    head.policy = &policy;
    row.spf_domain = count.policy_text = count.host = count.result = text.data();
    SCOPED_BUF(json, REPORT_DOCUMENT_BYTES);
    SCOPED_BUF(xml, REPORT_DOCUMENT_BYTES);
    must(report_write_tls(&r, &by, &json) == OK && report_write_dmarc(&r, &by, &xml) == OK);
    return std::count(xml.base, xml.base + xml.len, '<');
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    use_as_uris(slice_make(data, size));
    must(write_with(std::string(data, data + std::min<size_t>(size, 2048))) == write_with(""));
    return 0;
}
