/* What real processes cannot be made to say, or not in a test's time. tests/e2e/health_e2e.py has the rest. */
extern "C" {
#include "deploy/admin/verbs/health/evaluate.h"
#include "proto/cluster/services.h"
}

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

extern "C" {
#include "proto/base/scope.h"
}

namespace
{

using Ids = std::vector<std::string>;

/* Two nodes, of which the first leads the directory and the one shard. */
class Health : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        map.shards = 1;
        map.n_leaders = 2;
        map.leaders = leaders;
        map.wall_ms = 1800000000000;
        for (size_t i = 0; i < 2; i++) {
            pb__read_health_result__init(&answers[i]);
            pb__process__init(&selves[i]);
            selves[i].uptime_ms = 60000;
            answers[i].self = &selves[i];
            nodes[i].id = i + 1;
            nodes[i].answer = &answers[i];
        }
        answers[0].leads = led;
        answers[0].n_leads = 2;
    }

    Pb__Process &frontend(size_t node, uint64_t run, uint64_t silent_ms)
    {
        Pb__Process &p = reports.emplace_back();
        pb__process__init(&p);
        p.run = run;
        p.role = PB__PROCESS__ROLE__FRONTEND;
        p.ready = true;
        p.silent_ms = silent_ms;
        lists[node].push_back(&p);
        answers[node].processes = lists[node].data();
        answers[node].n_processes = lists[node].size();
        return p;
    }

    Ids evaluated()
    {
        SCOPED_ARENA(arena, 1 << 20);
        struct health_survey survey = {};
        auto found = std::make_unique<struct findings>();
        Ids ids;
        survey.map = &map;
        survey.nodes = nodes;
        survey.n_nodes = n_nodes;
        found->arena = &arena;
        EXPECT_EQ(OK, health_survey_complete(&survey, &arena));
        EXPECT_EQ(OK, health_evaluate(&survey, found.get()));
        text.clear();
        for (size_t i = 0; i < found->n; i++) {
            const struct finding &x = found->at[i];
            ids.push_back(x.check->id);
            text +=
                std::string(x.summary) + "|" + x.affected + "|" + x.action + "|" + (x.command ? x.command : "") + "|";
        }
        worst = findings_worst(found.get());
        return ids;
    }

    uint64_t leaders[2] = {1, 1};
    uint32_t led[2] = {0, 1};
    Pb__ReadMapResult map = PB__READ_MAP_RESULT__INIT;
    Pb__ReadHealthResult answers[2];
    Pb__Process selves[2];
    struct health_node nodes[3] = {};
    size_t n_nodes = 2;
    std::deque<Pb__Process> reports;
    std::vector<Pb__Process *> lists[2];
    std::string text;
    enum health_severity worst = HEALTH_NOTE;
};

TEST_F(Health, ALimitAboveADayLeavesADayForTheFirstBackupAndZeroOrATestCopyExpectsNone)
{
    Pb__Figure taken = PB__FIGURE__INIT, limit = PB__FIGURE__INIT, copy = PB__FIGURE__INIT;
    Pb__Figure *figures[] = {&taken, &limit, &copy};
    const int64_t hour_s = 3600, now_s = static_cast<int64_t>(map.wall_ms / 1000);
    frontend(0, 1, 0);
    taken.id = FIGURE_BACKUP_S;
    limit.id = FIGURE_BACKUP_AGE_MAX_S;
    copy.id = FIGURE_IS_COPY;
    selves[0].figures = figures;
    selves[0].n_figures = 3;
    limit.value = 6 * hour_s;
    EXPECT_EQ(Ids{"backup_missing"}, evaluated());
    limit.value = 26 * hour_s;
    EXPECT_EQ(Ids{"no_backup"}, evaluated());
    selves[1].uptime_ms = 25 * hour_s * 1000;
    EXPECT_EQ(Ids{"backup_missing"}, evaluated());
    taken.value = now_s - 25 * hour_s;
    EXPECT_EQ(Ids{}, evaluated());
    Pb__Figure stricter = limit, *of_second = &stricter;
    stricter.value = 2 * hour_s;
    selves[1].figures = &of_second;
    selves[1].n_figures = 1;
    EXPECT_EQ(Ids{"backup_old"}, evaluated());
    stricter.value = 0;
    taken.value = now_s - 27 * hour_s;
    EXPECT_EQ(Ids{"backup_old"}, evaluated());
    copy.value = 1;
    EXPECT_EQ(Ids{"test_copy"}, evaluated());
    copy.value = limit.value = 0;
    EXPECT_EQ(Ids{}, evaluated());
}

TEST_F(Health, TheLatestReportCountsAndAnEndThatOneNodeHasHeard)
{
    frontend(0, 1, 60000);
    frontend(1, 1, 100);
    frontend(0, 2, 50000);
    frontend(1, 2, 60000).ended = true;
    EXPECT_EQ(Ids{}, evaluated());
}

TEST_F(Health, AProcessThatOneNodeHearsIsNotEndedByANodeThatItCannotReach)
{
    frontend(0, 1, 60000).ended = true;
    frontend(1, 1, 100);
    EXPECT_EQ(Ids{}, evaluated());
    reports[0].silent_ms = PROCESS_REPORT_MS;
    EXPECT_EQ(Ids{"no_frontend"}, evaluated()) << "the other node has only missed its end";
}

TEST_F(Health, ItIsCriticalThatNoFrontendIsReady)
{
    Pb__Process &first = frontend(0, 1, 0);
    Pb__Process &second = frontend(0, 2, 0);
    first.ready = false;
    EXPECT_EQ(Ids{"process_not_ready"}, evaluated());
    EXPECT_EQ(HEALTH_NOTE, worst) << "it starts beside one that serves";
    first.uptime_ms = 60000;
    EXPECT_EQ(Ids{"process_not_ready"}, evaluated());
    EXPECT_EQ(HEALTH_WARNING, worst);
    first.uptime_ms = 0;
    second.ready = false;
    EXPECT_EQ(Ids(2, "process_not_ready"), evaluated());
    EXPECT_EQ(HEALTH_CRITICAL, worst);
    answers[0].unreported = true;
    EXPECT_EQ((Ids{"unknown", "process_not_ready", "process_not_ready"}), evaluated());
    EXPECT_EQ(HEALTH_WARNING, worst) << "an older frontend may serve";
}

TEST_F(Health, NoFrontendIsClaimedOnlyByNodesThatWouldKnow)
{
    EXPECT_EQ(Ids{"no_frontend"}, evaluated());
    selves[0].uptime_ms = selves[1].uptime_ms = 1000;
    EXPECT_EQ(Ids{"unknown"}, evaluated());
    selves[0].uptime_ms = 60000;
    nodes[1].answer = nullptr;
    nodes[1].older = true;
    EXPECT_EQ((Ids{"unknown", "unknown"}), evaluated());
    EXPECT_EQ(HEALTH_WARNING, worst);
}

/* SMTP is expected on the network, and a frontend runs without it. */
class HealthOfServices : public Health
{
  protected:
    void SetUp() override
    {
        Health::SetUp();
        struct service_record record = {};
        service_set_add(&record.expected, SERVICE_SMTP, SERVICE_REACH_NETWORK);
        service_record_encode(&record, &stored);
        answers[0].services = &stored.message;
        frontend(1, 1, 0).services = &offered;
    }

    struct service_record_message stored = {};
    Pb__ServiceSet offered = PB__SERVICE_SET__INIT;
};

TEST_F(HealthOfServices, AListenerOnLoopbackDoesNotReplaceAPublicOne)
{
    offered.all = 1U << SERVICE_SMTP;
    EXPECT_EQ(Ids{"service_down"}, evaluated());
    EXPECT_NE(std::string::npos, text.find("smtp (except on loopback)"));
    offered.external = offered.all;
    EXPECT_EQ(Ids{}, evaluated());
}

TEST_F(HealthOfServices, OnlyAReadyProcessOfAFittingRoleServes)
{
    Pb__Process &other = frontend(1, 2, PROCESS_SILENT_MS);
    other.services = &stored.expected;
    EXPECT_EQ((Ids{"service_down", "process_down"}), evaluated());
    other.silent_ms = 0;
    other.ready = false;
    EXPECT_EQ((Ids{"service_down", "process_not_ready"}), evaluated());
    other.ready = true;
    other.role = PB__PROCESS__ROLE__RELAY;
    EXPECT_EQ(Ids{"service_down"}, evaluated());
}

TEST_F(HealthOfServices, AnOlderFrontendOrFreshNodesLeaveItUnknown)
{
    Pb__Process &older = frontend(1, 2, 0);
    EXPECT_EQ(Ids{"unknown"}, evaluated());
    older.ended = true;
    EXPECT_EQ(Ids{"service_down"}, evaluated());
    selves[0].uptime_ms = selves[1].uptime_ms = 1000;
    EXPECT_EQ(Ids{"unknown"}, evaluated());
}

TEST_F(HealthOfServices, APromotedSiteExpectsThemAndADrillOrAClosedSiteDoesNot)
{
    Pb__ClusterRow cluster = PB__CLUSTER_ROW__INIT;
    map.cluster = &cluster;
    cluster.failover = PB__FAILOVER_STATE__FAILOVER_DRILL;
    EXPECT_EQ(Ids{"drill"}, evaluated());
    cluster.failover = PB__FAILOVER_STATE__FAILOVER_PROMOTED;
    EXPECT_EQ(Ids{"service_down"}, evaluated());
    cluster.restoring = true;
    EXPECT_EQ(Ids{"restoring"}, evaluated());
}

TEST_F(Health, APodsExpiringCertificateIsRenewedByHelm)
{
    Pb__Figure figure = PB__FIGURE__INIT;
    Pb__Figure *figures[] = {&figure};
    Pb__Process &p = frontend(0, 1, 0);
    figure.id = FIGURE_CLUSTER_CERTIFICATE_S;
    figure.value = static_cast<int64_t>(map.wall_ms / 1000) + 3600;
    p.figures = figures;
    p.n_figures = 1;
    for (const bool pod : {false, true}) {
        p.pod = pod;
        EXPECT_EQ(Ids{"cluster_certificate_expires"}, evaluated());
        EXPECT_EQ(pod, text.find("helm upgrade") != std::string::npos);
    }
}

TEST_F(Health, AFullTableIsNotAllWell)
{
    frontend(0, 1, 0);
    answers[1].table_full = true;
    EXPECT_EQ(Ids{"unknown"}, evaluated());
}

TEST_F(Health, ARestoreThatHasNotEndedIsCritical)
{
    Pb__ClusterRow cluster = PB__CLUSTER_ROW__INIT;
    frontend(0, 1, 0);
    cluster.restoring = true;
    map.cluster = &cluster;
    EXPECT_EQ(Ids{"restoring"}, evaluated());
    EXPECT_EQ(HEALTH_CRITICAL, worst);
}

TEST_F(Health, TheMapsLeaderCountsOnlyIfItIsAnOlderNode)
{
    frontend(1, 1, 0);
    nodes[0].answer = nullptr;
    EXPECT_EQ((Ids{"shards_without_leader", "node_down"}), evaluated());
    nodes[0].older = true;
    EXPECT_EQ(Ids{"unknown"}, evaluated());
}

TEST_F(Health, ManyFindingsOfOneKindAreCounted)
{
    frontend(0, 100, 0);
    for (uint64_t run = 1; run <= FINDINGS_A_CHECK + 3; run++) {
        frontend(0, run, PROCESS_SILENT_MS);
    }
    EXPECT_EQ(Ids(FINDINGS_A_CHECK, "process_down"), evaluated());
    EXPECT_NE(std::string::npos, text.find("left out: 3."));
}

TEST_F(Health, AFailedCallBecomesANoteAndThenEnds)
{
    uint32_t ago_s = 29;
    Pb__Figure figure = PB__FIGURE__INIT;
    Pb__Figure *figures[] = {&figure};
    Pb__Process &p = frontend(0, 1, 0);
    figure.id = FIGURE_STORAGE_UNAVAILABLE;
    figure.rises_s = &ago_s;
    figure.n_rises_s = p.n_figures = 1;
    p.figures = figures;
    EXPECT_EQ(Ids{"storage_unreachable"}, evaluated());
    EXPECT_EQ(HEALTH_CRITICAL, worst);
    ago_s = 30;
    EXPECT_EQ(Ids{"storage_unreachable"}, evaluated());
    EXPECT_EQ(HEALTH_NOTE, worst);
    ago_s = 120;
    EXPECT_EQ(Ids{}, evaluated());
}

TEST_F(Health, AcmeHasTwoMinutesForItsFirstCertificate)
{
    char reason[] = "acme";
    Pb__Figure figure = PB__FIGURE__INIT;
    Pb__Figure *figures[] = {&figure};
    Pb__Process &p = frontend(0, 1, 0);
    figure.id = FIGURE_CERTIFICATE_MISSING;
    figure.label = reason;
    figure.value = 1;
    p.figures = figures;
    p.n_figures = 1;
    p.uptime_ms = 119999;
    EXPECT_EQ(Ids{"certificate_missing"}, evaluated());
    EXPECT_EQ(HEALTH_NOTE, worst);
    p.uptime_ms = 120000;
    EXPECT_EQ(Ids{"certificate_missing"}, evaluated());
    EXPECT_EQ(HEALTH_CRITICAL, worst);
    figure.value = 0;
    EXPECT_EQ(Ids{}, evaluated());
}

TEST_F(Health, FailedLookUpsAreANoteUntilTheAlertFires)
{
    char cause[] = "dns";
    Pb__Figure figure = PB__FIGURE__INIT;
    Pb__Figure *figures[] = {&figure};
    Pb__Process &p = frontend(0, 1, 0);
    figure.id = FIGURE_OUTAGE_S;
    figure.label = cause;
    figure.value = 180;
    p.figures = figures;
    p.n_figures = 1;
    EXPECT_EQ(Ids{"mail_unchecked"}, evaluated());
    EXPECT_EQ(HEALTH_NOTE, worst);
    figure.value = 181;
    EXPECT_EQ(Ids{"mail_unchecked"}, evaluated());
    EXPECT_EQ(HEALTH_WARNING, worst);
}

TEST_F(Health, LeaderChangesThatHaveStoppedAreANote)
{
    uint32_t ago_s[] = {0, 700, 800, 900, 1000};
    Pb__Figure figure = PB__FIGURE__INIT;
    Pb__Figure *figures[] = {&figure};
    frontend(0, 1, 0);
    figure.id = FIGURE_LEADER_LOSSES;
    figure.rises_s = ago_s;
    figure.n_rises_s = 5;
    selves[0].figures = figures;
    selves[0].n_figures = 1;
    EXPECT_EQ(Ids{"leader_changes"}, evaluated());
    EXPECT_EQ(HEALTH_WARNING, worst);
    EXPECT_NE(std::string::npos, text.find("most recently 1 second ago")) << text;
    ago_s[0] = 600;
    EXPECT_EQ(Ids{"leader_changes"}, evaluated());
    EXPECT_EQ(HEALTH_NOTE, worst);
}

TEST_F(Health, AMajorityIsAskedForOnlyWhenItIsGone)
{
    frontend(1, 1, 0);
    nodes[0].answer = nullptr;
    evaluated();
    EXPECT_NE(std::string::npos, text.find("Bring a majority")) << text;
    n_nodes = 3;
    nodes[2].id = 3;
    nodes[2].answer = &answers[1];
    EXPECT_EQ((Ids{"shards_without_leader", "node_down"}), evaluated());
    EXPECT_EQ(std::string::npos, text.find("Bring a majority")) << text;
    EXPECT_NE(std::string::npos, text.find("RPC address")) << text;
}

TEST_F(Health, WhatAFrontendReportsStaysTextAndCommandsNothing)
{
    char name[] = "-a; rm x\x1b";
    char label[] = "\x1b[2J";
    Pb__Figure figure = PB__FIGURE__INIT;
    Pb__Figure *figures[] = {&figure};
    Pb__Process &silent = frontend(0, 1, PROCESS_SILENT_MS);
    Pb__Process &up = frontend(0, 2, 0);
    silent.name = name;
    silent.pod = true;
    figure.id = FIGURE_CERTIFICATE_S;
    figure.label = up.listen = label;
    figure.value = INT64_MIN;
    up.figures = figures;
    up.n_figures = 1;
    EXPECT_EQ((Ids{"process_down", "certificate_expires"}), evaluated());
    EXPECT_NE(std::string::npos, text.find("|kubectl describe pod _a__rm_x_|")) << text;
    EXPECT_EQ(std::string::npos, text.find('\x1b'));
}

} // namespace
