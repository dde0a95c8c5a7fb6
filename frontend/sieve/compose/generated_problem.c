/* The notice that tells the owner of a script that it has failed. */
#include <inttypes.h>

#include "frontend/sieve/compose/generated.h"
#include "frontend/sieve/sieve_notice.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/compose.h"
#include "proto/message/mail_address.h"

#define TOLD_SECONDS (7 * 24 * 3600) /* after which a problem that is still there is told again */

static const char *advice_for(const struct sieve_script *script)
{
    if (script->location == SIEVE_GLOBAL) {
        return "This script is your provider's, so please show this notice to your postmaster.";
    }
    return "You can correct the script in the filter settings of your mail program.";
}

static enum err put_problem_text(struct buf *out, const struct sieve_message *message,
                                 const struct sieve_script *script, const struct sieve_problem *problem)
{
    TRY(buf_append_str(out,
                       "A mail filter has failed. The message was kept, and nothing is lost.\r\n\r\n    Script: "));
    TRY(msg_compose_line(out, slice_str(script->name), GENERATED_LINE_CHARACTERS_MAX));
    if (problem->line != 0) {
        TRY(buf_printf(out, "\r\n    Line: %" PRIu32 ", column %" PRIu32, problem->line, problem->column));
    }
    TRY(buf_printf(out, "\r\n    Problem: %s\r\n\r\nThis was the message:\r\n\r\n", problem->text));
    TRY(generated_put_summary(out, message->header));
    return buf_printf(out,
                      "\r\n%s\r\nUntil then, other messages on which it fails are kept too.\r\n"
                      "You will not be told of this problem again for a week.\r\n",
                      advice_for(script));
}

/* The notice is not sent, so it can do without To if the owner's name is no address. */
static enum err put_problem_header(struct buf *out, const struct sieve_facts *facts, const char *author,
                                   struct slice name, struct arena *arena)
{
    struct sieve_given_address owner;
    const struct generated_head head = {
        .facts = facts,
        .kind = "problem",
        .from = {.address = author, .name = name.n > 0 ? name : slice_str("Mail Filter")},
        .subject = slice_str("Your mail filter has a problem"),
        .submitted = "auto-generated"};
    TRY(generated_put_head(out, &head));
    enum err e = sieve_given_address_parse(slice_str(facts->owner), arena, &owner);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    return generated_put_addresses(out, "To", &owner, 1);
}

static const char *problem_domain(const struct sieve_facts *facts)
{
    if (!mail_address_has_at(slice_str(facts->owner))) {
        return facts->hostname;
    }
    return mail_address_domain(facts->owner);
}

/* The duplicate record goes by the problem's place and not by its text, which may quote the message: a sender could
 * otherwise cause a notice with each mail. */
enum err sieve_notice_problem(const struct sieve_facts *facts, const struct sieve_message *message,
                              const struct sieve_script *script, const struct sieve_problem *problem,
                              struct sieve_notice_brand brand, struct arena *arena, struct sieve_generated *out)
{
    SCOPED_BUF(body, GENERATED_BYTES_MAX);
    SCOPED_BUF(text, GENERATED_BYTES_MAX);
    const struct sieve_copy keep = {.special_use = ""};
    const char *key = arena_printf(arena, "problem %" PRIx64 " %" PRIu32 " %" PRIu32,
                                   hash_stable(script->program.p, script->program.n), problem->line, problem->column);
    struct sieve_generated generated = {.kind = SIEVE_GENERATED_PROBLEM,
                                        .reverse_path = "",
                                        .author = arena_printf(arena, "MAILER-DAEMON@%s", problem_domain(facts)),
                                        .once = {.key = slice_str(key), .seconds = TOLD_SECONDS},
                                        .fcc = arena_dup(arena, &keep, sizeof(keep))};
    if (key == NULL || generated.author == NULL || generated.fcc == NULL) {
        return ERR_NOMEM;
    }
    TRY(put_problem_text(&body, message, script, problem));
    TRY(buf_append_slice(&body, brand.signature));
    TRY(put_problem_header(&text, facts, generated.author, brand.name, arena));
    TRY(generated_put_body(&text, "plain", buf_slice(&body)));
    TRY(generated_keep(&text, arena, &generated));
    *out = generated;
    return OK;
}
