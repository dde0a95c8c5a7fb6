/* Commands reach the host and the message through these functions. So the evaluator can tell an error of the host,
 * which ends the run, from the same error of a script, which only ends that script. */
#include "frontend/sieve/engine/sieve_machine.h"
#include "proto/message/detail.h"

static enum err host_answered(struct sieve_machine *machine, enum err err)
{
    if (err == ERR_LIMIT) {
        machine->asked_too_much = true;
    } else if (err != OK && err != ERR_NOTFOUND) {
        machine->host_error = err;
    }
    return err;
}

/* A question may take a round trip to storage, so a loop cannot ask without end. */
#define STEPS_OF_A_QUESTION 100000

static enum err host_script(void *user, enum sieve_location location, struct slice name, struct slice *out_program)
{
    struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    TRY(sieve_budget_spend(&machine->eval.budget, STEPS_OF_A_QUESTION));
    return host_answered(machine, host->script(host->user, location, name, out_program));
}

static enum err host_mailbox(void *user, enum sieve_mailbox_by by, struct slice text, struct sieve_mailbox *out)
{
    struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    TRY(sieve_budget_spend(&machine->eval.budget, STEPS_OF_A_QUESTION));
    return host_answered(machine, host->mailbox(host->user, by, text, out));
}

static enum err host_metadata(void *user, struct slice mailbox, struct slice entry, struct slice *out_value)
{
    struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    TRY(sieve_budget_spend(&machine->eval.budget, STEPS_OF_A_QUESTION));
    return host_answered(machine, host->metadata(host->user, mailbox, entry, out_value));
}

static enum err host_dup_record(void *user, struct slice key)
{
    struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    TRY(sieve_budget_spend(&machine->eval.budget, STEPS_OF_A_QUESTION));
    return host_answered(machine, host->dup_record(host->user, key));
}

static enum err host_identity(void *user, struct slice address)
{
    struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    TRY(sieve_budget_spend(&machine->eval.budget, STEPS_OF_A_QUESTION));
    return host_answered(machine, host->identity(host->user, address));
}

static enum err host_detail(void *user, struct slice local, struct slice domain, size_t *out_at)
{
    struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    if (host->detail == NULL) {
        *out_at = slice_find(local, DETAIL_USUAL_DELIMITER);
        return OK;
    }
    return host_answered(machine, host->detail(host->user, local, domain, out_at));
}

static enum err host_main_domain(void *user, struct slice local, struct slice domain, struct slice *out)
{
    struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    if (host->main_domain == NULL) {
        return ERR_NOTFOUND;
    }
    return host_answered(machine, host->main_domain(host->user, local, domain, out));
}

static const char *host_stored_name(void *user, const char *name, struct arena *arena)
{
    const struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    if (host->stored_name == NULL || machine->eval.script->location == SIEVE_GLOBAL) {
        return name;
    }
    return host->stored_name(host->user, name, arena);
}

static const char *host_client_name(void *user, const char *name, struct arena *arena)
{
    const struct sieve_machine *machine = user;
    const struct sieve_host *host = machine->job->host;
    if (host->client_name == NULL || machine->eval.script->location == SIEVE_GLOBAL) {
        return name;
    }
    return host->client_name(host->user, name, arena);
}

static void host_trace(void *user, const struct sieve_script *script, uint32_t line, struct slice text)
{
    const struct sieve_machine *machine = user;
    machine->job->host->trace(machine->job->host->user, script, line, text);
}

static enum err host_body(void *user, uint64_t offset, struct buf *scratch, struct slice *out)
{
    struct sieve_machine *machine = user;
    const struct sieve_message *message = machine->job->message;
    enum err err = message->read(message->user, offset, scratch, out);
    if (err != OK) {
        machine->host_error = err;
    }
    return err;
}

void sieve_host_wrap(struct sieve_machine *machine)
{
    machine->host = (struct sieve_host){.user = machine,
                                        .script = host_script,
                                        .mailbox = host_mailbox,
                                        .metadata = host_metadata,
                                        .dup_record = host_dup_record,
                                        .identity = host_identity,
                                        .detail = host_detail,
                                        .main_domain = host_main_domain,
                                        .stored_name = host_stored_name,
                                        .client_name = host_client_name,
                                        .pause = machine->job->host->pause};
    if (machine->job->host->trace != NULL) {
        machine->host.trace = host_trace;
    }
    machine->message = *machine->job->message;
    machine->message.read = host_body;
    machine->message.user = machine;
    machine->eval.host = &machine->host;
    machine->eval.message = &machine->message;
    machine->eval.header = machine->message.header;
    machine->eval.edited = NULL;
}
