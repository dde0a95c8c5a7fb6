/* The file of --passwords. A password that is found is the rest of one of its lines, and a refusal quotes none.
 * The input is also checked as a new password. */
extern "C" {
#include "deploy/admin/migration/job/passwords.h"
#include "deploy/admin/verbs/users/weak_password.h"
#include "proto/base/assert.h"
#include "proto/base/scope.h"
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice text = slice_make(data, size < 256 ? size : 256);
    ASSERT(password_is_weak(text, slice_sub(text, text.n / 2, text.n)) || !password_is_short(text));
    SCOPED(passwords_fini) struct passwords p = passwords_make();
    SCOPED_BUF(why, 4096);
    ASSERT(buf_append_slice(&p.text, slice_make(data, size)) == OK);
    if (passwords_parse(&p, &why) != OK) {
        ASSERT(why.len > 0 && slice_find(buf_slice(&why), '@') == why.len);
        return 0;
    }
    const struct slice password = passwords_find(&p, "ann@example.test");
    ASSERT(slice_find(password, '\n') == password.n && slice_find(password, '\0') == password.n);
    ASSERT(password.n == 0 || password.p[-1] == ':');
    return 0;
}
