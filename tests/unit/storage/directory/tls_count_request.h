/* An OpTlsCount for the tests that let every step fail. */
#pragma once

extern "C" {
#include "proto/mail/report.h"
#include "proto/schema/tls_report.pb-c.h"
}

#include "tests/unit/storage/apply/shard.h"

/* It makes a row, adds to that row, and makes another that is too old to stay. */
inline std::string tls_count_request()
{
    Pb__TlsCount old = PB__TLS_COUNT__INIT;
    old.domain = const_cast<char *>("remote.test");
    old.sessions = 1;
    Pb__TlsCount today = old;
    today.day = uint32_t(shard_test::Shard().now_ms / REPORT_DAY_MS);
    Pb__TlsCount *counts[] = {&today, &today, &old};
    Pb__OpTlsCount op = PB__OP_TLS_COUNT__INIT;
    op.counts = counts;
    op.n_counts = 3;
    return shard_test::packed(&op.base);
}
