/* The input as a key file, an encrypted object, the content of a manifest, and a stream of objects. */
#include <algorithm>
#include <cstdlib>

extern "C" {
#include "proto/base/scope.h"
#include "storage/backup/encrypted/manifest.h"
#include "storage/backup/encrypted/stream_bucket.h"
}

namespace
{

void must(bool holds)
{
    if (!holds) {
        abort();
    }
}

enum err input_read(void *ctx, void *to, size_t n, size_t *out_n)
{
    struct slice *rest = static_cast<struct slice *>(ctx);
    *out_n = std::min(n, rest->n);
    std::copy_n(rest->p, *out_n, static_cast<uint8_t *>(to));
    *rest = slice_sub(*rest, *out_n, rest->n);
    return OK;
}

enum err name_check(struct bucket *, const char *key, struct slice, struct buf *)
{
    must(key[0] != '/' && strstr(key, "/../") == nullptr);
    return OK;
}

void manifest_check(struct slice input)
{
    SCOPED(manifest_fini) struct manifest m = {};
    SCOPED(manifest_fini) struct manifest again = {};
    SCOPED_BUF(bytes, BACKUP_MANIFEST_BYTES_MAX);
    char stem[BACKUP_OBJECT_NAME_BYTES];
    if (manifest_decode(input, &m) != OK) {
        return;
    }
    for (size_t i = 0; i < m.set.n; i++) {
        must(name_check(nullptr, backup_parts_stored_stem(&m.set.files[i], stem), {}, nullptr) == OK);
    }
    must(manifest_encode(&m.head, &m.set, &bytes) == OK && manifest_decode(buf_slice(&bytes), &again) == OK);
    must(again.set.n == m.set.n && backup_set_reach_ms(&again.set) == backup_set_reach_ms(&m.set));
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice input = slice_make(data, n);
    struct keyring keys = {1, {}};
    struct bucket names = {};
    struct backup_objects to = {};
    uint64_t number;
    SCOPED_BUF(why, 8192);
    SCOPED_BUF(object, n);
    struct encryption_key key;
    must(buf_append_slice(&object, input) == OK);
    must(encryption_key_head_set(input, &key) != OK || encryption_key_find(&keys, "name", &key) != OK ||
         encryption_decrypt(&key, &object) != OK);
    must(keyring_parse("file", input, &keys, &why) == OK || why.len > 0);
    manifest_check(input);
    names.put = name_check;
    to.bucket = &names;
    const enum err e = stream_bucket_receive(input_read, &input, &to, &number, &why);
    must(e == OK || e == ERR_CORRUPT);
    return 0;
}
