#include "tests/unit/storage/queue/queue_story.h"

namespace queue_requests
{

std::vector<Step> queue_story(uint64_t account, const std::string &raw, const std::string &record)
{
    auto ref = [=](uint32_t parcel, uint32_t attempt) { return Ref{account, 1, parcel, attempt}; };
    TestMail first = {
        account, {{"a@x", "b@x", "c@x", "d@x"}, {"e@y"}, {"f@z"}}, QUEUE_NOTIFY_SUCCESS | QUEUE_NOTIFY_FAILURE};
    TestMail overdue = {account, {{"g@x"}}, 0, QUEUE_FLAG_BY_RETURN};
    overdue.deliver_by_ms = 1;
    TestMail elsewhere = {77, {{"h@x"}}, 0, QUEUE_FLAG_FORWARDED, 9};
    TestMail too_much = first;
    too_much.recipients_hour = 1;
    TestMail scheduled = {account, {{"i@x"}}};
    scheduled.release_ms = UINT64_C(1) << 50;
    return {
        {METHOD_SEND, send_op({{first, overdue, elsewhere}, {{99, "gone@here"}, {77, "far@here", 9}}}, raw, record),
         raw},
        {METHOD_QUEUE_BEGIN, begin_op({ref(1, 0), ref(2, 0), ref(3, 0), ref(4, 0), {account, 2, 1, 0}})},
        {METHOD_QUEUE_REPORT, report_op({ref(1, 1), {{kDelivered, {0}}, {kFailed, {1}}, {kDeferred, {2, 3}}}})},
        {METHOD_QUEUE_REPORT, report_op({ref(2, 1), {}, PB__QUEUE_RESULT__WHAT__RENEW})},
        {METHOD_QUEUE_CHANGE, change_op(PB__OP_QUEUE_CHANGE__HOW__HOLD, ref(1, 1), "c@x")},
        {METHOD_QUEUE_CHANGE, change_op(PB__OP_QUEUE_CHANGE__HOW__DROP, {account, 2, 2, 0})},
        {METHOD_SEND, send_op({{}, {{account, "sender@here"}}, {ref(4, 1)}}, raw, record), raw},
        {METHOD_QUEUE_SWITCH, switch_op(account, true)},
        {METHOD_QUEUE_SWITCH, switch_op(account, false)},
        {METHOD_SEND, send_op({{scheduled}}, raw, record), raw},
        {METHOD_SEND, send_op({{too_much}}, raw, record), raw},
    };
}

} // namespace queue_requests
