#include "storage/node/jobs/maintenance/service_watch.h"

#include "proto/base/kv_scope.h"
#include "proto/base/metrics_top.h"
#include "proto/base/scope.h"
#include "storage/directory/settings.h"
#include "storage/method/process_table.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define ARENA_BYTES (64 * 1024)

METRIC_GAUGE(metric_frontends, "pillarbox_frontends",
             "Number of frontends that report to this node, excluding MX frontends.");
METRIC_TOP(metric_reach, "pillarbox_service_reach",
           "How widely each service, such as IMAP, is offered by the processes that report to this node: 0 means "
           "nowhere, 1 on loopback only, and 2 on the network.",
           "protocol");
METRIC_TOP(metric_expected_reach, "pillarbox_service_expected_reach",
           "Highest value of pillarbox_service_reach that each service has had since `ctl service retire` was last run "
           "for it. Always 0 except on the directory shard's leader.",
           "protocol");

static void reach_export(struct metric_top *metric, struct service_set set)
{
    struct metric_top_value values[SERVICES];
    for (enum service_id id = 0; id < SERVICES; id++) {
        values[id] = (struct metric_top_value){service_name(id), service_set_reach(set, id)};
    }
    metric_top_set(metric, values, SERVICES);
}

/* ERR_UNAVAILABLE: this node does not lead the directory, or the cluster is closed. ERR_NOTFOUND: there is no record.
 */
static enum err record_read(const struct worker *by, struct service_record *out, uint64_t *out_version)
{
    struct store s = {.t = NULL};
    Pb__Setting *setting;
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_TXN(t);
    TRY(worker_led_prefix(by, (struct shard_id){0}, s.prefix));
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    TRY(dir_setting_get(&s, PB__SETTING_KIND__SETTING_SERVICES, "*", &arena, &setting));
    *out = service_record_decode(setting->services);
    *out_version = setting->version;
    return OK;
}

/* ERR_STALE: an operator has retired a service since the record was read. */
static enum err record_write(const struct worker *by, const struct service_record *record, uint64_t version)
{
    struct proposal_spec spec = {.shard = {0}, .method = METHOD_SETTING_SET};
    struct service_record_message value;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    char name[] = "*";
    service_record_encode(record, &value);
    setting.kind = PB__SETTING_KIND__SETTING_SERVICES;
    setting.name = name;
    setting.version = version;
    setting.services = &value.message;
    op.setting = &setting;
    op.compare = true;
    return propose_op_and_wait(by, &spec, &op.base);
}

static enum err record_update(const struct worker *by, uint64_t now_ms, struct service_record *io)
{
    uint64_t version = 0;
    if (node_table_level(by->cluster->table) < LEVEL_SERVICES) {
        return OK;
    }
    TRY(store_optional(record_read(by, io, &version)));
    const struct service_set stored = io->expected;
    process_table_observe(by->node->processes, now_ms, conditions_wall_ms(by->cluster->conditions), io);
    if (io->expected.all == stored.all && io->expected.external == stored.external) {
        return OK;
    }
    return record_write(by, io, version);
}

void service_watch_tick(const struct worker *by)
{
    const uint64_t now_ms = clock_mono_ms(by->node->clock);
    const struct process_summary summary = process_table_summary(by->node->processes, now_ms);
    struct service_record record = service_record_decode(NULL);
    metric_register(&metric_frontends);
    metric_set(&metric_frontends, summary.frontends);
    reach_export(&metric_reach, summary.served);
    (void)!record_update(by, now_ms, &record); /* The next tick retries. */
    reach_export(&metric_expected_reach, record.expected);
}
