#include "frontend/sieve_host/script_vacation.h"

#include "frontend/backend/settings.h"
#include "proto/base/quoted.h"
#include "proto/base/scope.h"

bool script_vacation_is_active(const Pb__Vacation *vacation, int64_t now_s)
{
    return vacation->enabled && vacation->from_s <= now_s && (vacation->until_s == 0 || now_s < vacation->until_s);
}

/* Only quotes and backslashes mean something in a quoted string, as long as the script requires neither "variables" nor
 * "encoded-character". */
static enum err argument_append(struct buf *out, const char *text)
{
    TRY(buf_append_u8(out, ' '));
    return quoted_append(out, slice_str(text));
}

static enum err vacation_compile(const Pb__Vacation *vacation, struct arena *arena, struct slice *out)
{
    struct sieve_problem problem;
    SCOPED_BUF(text, SIEVE_SCRIPT_BYTES_MAX);
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    TRY(buf_append_str(&text, "require \"vacation\"; vacation :days 7 :subject"));
    TRY(argument_append(&text, vacation->subject));
    TRY(argument_append(&text, vacation->text));
    TRY(buf_append_u8(&text, ';'));
    TRY(sieve_compile(buf_slice(&text), &program, &problem));
    const void *kept = arena_dup(arena, buf_slice(&program).p, program.len);
    TRY_ALLOC(kept);
    *out = slice_make(kept, program.len);
    return OK;
}

static bool runs_before(const struct sieve_script *script)
{
    return script->location == SIEVE_GLOBAL && strcmp(script->name, "before") == 0;
}

enum err script_vacation_insert(struct backend *b, const struct account_ref *a, struct arena *arena,
                                struct sieve_script chain[SCRIPT_CHAIN_MAX], uint32_t *io_n)
{
    const Pb__Setting *setting;
    struct sieve_script script = {.location = SIEVE_VACATION, .name = "vacation"};
    TRY(settings_get_of_user(b, PB__SETTING_KIND__SETTING_VACATION, a->name, a->id, arena, &setting));
    if (setting == NULL || setting->vacation == NULL ||
        !script_vacation_is_active(setting->vacation, (int64_t)(backend_wall_ms(b) / 1000))) {
        return OK;
    }
    TRY(vacation_compile(setting->vacation, arena, &script.program));
    uint32_t at = (*io_n)++;
    for (; at > 0 && !runs_before(&chain[at - 1]); at--) {
        chain[at] = chain[at - 1];
    }
    chain[at] = script;
    return OK;
}
