/* Requests about reports, for the tests of this folder and for those that let every step fail. */
#pragma once

#include <deque>

extern "C" {
#include "proto/mail/report.h"
#include "proto/schema/report.pb-c.h"
}

#include "tests/unit/storage/apply/shard.h"

/* Two messages. */
struct Seen {
    std::string domain, ip = "192.0.2.1", p = "none";
};

inline std::string dmarc_count_request(uint64_t ms, const std::vector<Seen> &all)
{
    std::deque<Pb__DmarcPolicy> policies(all.size(), PB__DMARC_POLICY__INIT);
    std::deque<Pb__DmarcRow> rows(all.size(), PB__DMARC_ROW__INIT);
    std::deque<Pb__DmarcCount> counts(all.size(), PB__DMARC_COUNT__INIT);
    std::vector<Pb__DmarcCount *> list;
    for (size_t i = 0; i < all.size(); i++) {
        policies[i].p = const_cast<char *>(all[i].p.c_str());
        rows[i].ip = const_cast<char *>(all[i].ip.c_str());
        rows[i].messages = 2;
        counts[i].day = report_day(ms);
        counts[i].domain = const_cast<char *>(all[i].domain.c_str());
        counts[i].policy = &policies[i];
        counts[i].row = &rows[i];
        list.push_back(&counts[i]);
    }
    Pb__OpDmarcCount op = PB__OP_DMARC_COUNT__INIT;
    op.counts = list.data();
    op.n_counts = list.size();
    return shard_test::packed(&op.base);
}

inline Pb__Report report_named(uint64_t ms, const char *domain, Pb__Report__Kind kind = PB__REPORT__KIND__DMARC)
{
    Pb__Report report = PB__REPORT__INIT;
    report.day = report_day(ms);
    report.kind = kind;
    report.domain = const_cast<char *>(domain);
    return report;
}

inline std::string report_done_request(Pb__Report report)
{
    Pb__OpReportDone op = PB__OP_REPORT_DONE__INIT;
    op.report = &report;
    return shard_test::packed(&op.base);
}
