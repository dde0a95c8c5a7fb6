#include "deploy/program/confine/filter.h"

#include <errno.h>
#include <linux/audit.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "proto/base/assert.h"

#if defined(__x86_64__)
#define NATIVE_ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define NATIVE_ARCH AUDIT_ARCH_AARCH64
#else
#define NATIVE_ARCH 0
#endif

#define LOAD (BPF_LD | BPF_W | BPF_ABS)
#define AND (BPF_ALU | BPF_AND)
#define IF_EQUAL (BPF_JMP | BPF_JEQ)
#define TEST_INSTRUCTIONS 3

static void instruction_add(struct filter *f, struct sock_filter instruction)
{
    ASSERT(f->n < BPF_MAXINSNS);
    f->code[f->n++] = instruction;
}

/* The calls of another architecture have other numbers. */
void filter_init(struct filter *f)
{
    f->n = 0;
    instruction_add(f, (struct sock_filter){.code = LOAD, .k = offsetof(struct seccomp_data, arch)});
    instruction_add(f, (struct sock_filter){.code = IF_EQUAL, .k = NATIVE_ARCH, .jt = 1});
    instruction_add(f, (struct sock_filter){.code = BPF_RET, .k = SECCOMP_RET_KILL_PROCESS});
}

/* If the word differs, the filter skips the rule's remaining tests and its action. */
static void comparison_add(struct filter *f, uint32_t value, size_t tests_left)
{
    const uint8_t skipped = (uint8_t)(tests_left * TEST_INSTRUCTIONS + 1);
    instruction_add(f, (struct sock_filter){.code = IF_EQUAL, .k = value, .jf = skipped});
}

/* The order costs nothing: the kernel does not run a filter for calls that it allows whatever their arguments. */
static void rule_compile(struct filter *f, const struct filter_rule *rule)
{
    size_t n = 0;
    while (n < FILTER_TESTS_MAX && rule->tests[n].mask != 0) {
        n++;
    }
    instruction_add(f, (struct sock_filter){.code = LOAD, .k = offsetof(struct seccomp_data, nr)});
    comparison_add(f, (uint32_t)rule->call, n);
    for (size_t i = 0; i < n; i++) {
        instruction_add(f, (struct sock_filter){.code = LOAD, .k = rule->tests[i].offset});
        instruction_add(f, (struct sock_filter){.code = AND, .k = rule->tests[i].mask});
        comparison_add(f, rule->tests[i].value, n - i - 1);
    }
    instruction_add(f, (struct sock_filter){.code = BPF_RET, .k = rule->action});
}

void filter_add(struct filter *f, const struct filter_rule *rules, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        rule_compile(f, &rules[i]);
    }
}

/* Without SPEC_ALLOW, kernels before 5.16 turn on slow mitigations for a process with a filter. */
int filter_install(struct filter *f, uint32_t default_action)
{
    const unsigned flags = SECCOMP_FILTER_FLAG_TSYNC | SECCOMP_FILTER_FLAG_TSYNC_ESRCH | SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    if (NATIVE_ARCH == 0) {
        return EOPNOTSUPP;
    }
    instruction_add(f, (struct sock_filter){.code = BPF_RET, .k = default_action});
    const struct sock_fprog program = {.len = f->n, .filter = f->code};
    if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program) != 0) {
        return errno;
    }
    return 0;
}
