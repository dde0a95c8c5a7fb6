/* Builds the queue's nested protobuf messages. */
#pragma once

#include <memory>

extern "C" {
#include "proto/schema/queue_admin.pb-c.h"
}

#include "../storage/wire.h"

namespace sending
{

/* Owns the parts of a message until it is packed. */
class Parts
{
  public:
    template <class T> T *keep(T part)
    {
        auto kept = std::make_shared<T>(std::move(part));
        parts_.push_back(kept);
        return kept.get();
    }
    char *text(std::string s)
    {
        return keep(std::move(s))->data();
    }
    /* Sets a repeated field. */
    template <class T> void list(T **field, size_t *n, std::vector<T> items)
    {
        *n = items.size();
        *field = keep(std::move(items))->data();
    }

  private:
    std::vector<std::shared_ptr<void>> parts_;
};

} // namespace sending
