#include "frontend/sieve_host/script_config.h"

#include "frontend/sieve_host/script_slot.h"

static enum err read_spool(void *user, uint64_t offset, struct buf *scratch, struct slice *out)
{
    TRY(script_slot_expect(0)); /* a run that has got no large slot ends here, and not after all its tests */
    return spool_read(user, offset, scratch, out);
}

struct sieve_message script_message_of(const struct spooled_message *mail)
{
    return (struct sieve_message){.header = buf_slice(&mail->header),
                                  .body_bytes = spool_bytes(&mail->body),
                                  .has_body = mail->state != SPOOLED_HEADER,
                                  .read = read_spool,
                                  .user = (void *)(uintptr_t)&mail->body};
}
