/* The script of simple rules. Any text is either read or refused. As the texts of a rule, it gives a script that
 * compiles and is read back as that rule. The corpus has scripts as releases have stored them. */
#include <string>

extern "C" {
#include "deploy/admin/verbs/sieve/rule_script.h"
#include "frontend/sieve/sieve.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rules rules = {};
    struct rules read;
    struct sieve_problem problem;
    enum rule_part fault;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    SCOPED_BUF(script, SIEVE_SCRIPT_BYTES_MAX);
    SCOPED_BUF(program, SIEVE_PROGRAM_BYTES_MAX);
    const enum err e = rule_script_read(slice_make(data, size), &arena, &read);
    ASSERT(e == OK || e == ERR_INVAL);

    const std::string text(data, data + size);
    struct rule &rule = rules.list[rules.n++];
    rule.parts[RULE_NAME] = rule.parts[RULE_SUBJECT] = rule.parts[RULE_FOLDER] = text.c_str();
    rule.parts[RULE_FROM] = text.c_str();
    rule.parts[RULE_TO_IS] = text.c_str();
    rule.parts[RULE_ENABLED] = RULE_YES;
    if (rule_problem(&rule, &fault) != nullptr) {
        rule.parts[RULE_TO_IS] = nullptr; /* Most texts are no address. */
    }
    if (rule_problem(&rule, &fault) != nullptr) {
        return 0;
    }
    ASSERT(rule_script_write(&rules, {(size & 1) != 0, (size & 2) != 0}, &script) == OK);
    ASSERT(sieve_compile(buf_slice(&script), &program, &problem) == OK);
    ASSERT(rule_script_read(buf_slice(&script), &arena, &read) == OK);
    ASSERT(read.n == 1 && strcmp(read.list[0].parts[RULE_SUBJECT], text.c_str()) == 0);
    return 0;
}
